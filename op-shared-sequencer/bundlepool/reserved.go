package bundlepool

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// reservations know which bundles' transactions must not run alone. The package comment says why.
type reservations struct {
	replaced map[common.Hash]*record                   // bundles of which an execution was replaced
	executed map[sequence.Slot]map[common.Hash]*record // executed ones of which none was, by slot
	// replacedByTx has the first kind by their own transactions.
	replacedByTx bundlesBy[chainTx]
}

func newReservations() reservations {
	return reservations{
		replaced: map[common.Hash]*record{}, executed: map[sequence.Slot]map[common.Hash]*record{}, replacedByTx: bundlesBy[chainTx]{},
	}
}

// add takes an active bundle. The pending ones that were never executed are in waitingBundles.
func (v *reservations) add(r *record) {
	switch {
	case r.wasReplaced():
		v.replaced[r.entry.Hash] = r
		v.indexTxs(r.entry, true)
	case r.state == Executed:
		if v.executed[r.slot] == nil {
			v.executed[r.slot] = map[common.Hash]*record{}
		}
		v.executed[r.slot][r.entry.Hash] = r
	}
}

func (v *reservations) indexTxs(e *Entry, replaced bool) {
	for i, tx := range e.Transactions {
		if tx != nil {
			v.replacedByTx.set(e.chainTx(i), e.Hash, replaced)
		}
	}
}

func (v *reservations) remove(r *record) {
	if v.replaced[r.entry.Hash] != nil {
		delete(v.replaced, r.entry.Hash)
		v.indexTxs(r.entry, false)
	}
	if inSlot := v.executed[r.slot]; inSlot[r.entry.Hash] == r {
		delete(inSlot, r.entry.Hash)
		if len(inSlot) == 0 {
			delete(v.executed, r.slot)
		}
	}
}

// Reserved lists the transactions that a fill of the chain's block in a slot has to leave out,
// in the order of their hashes: those of bundles that were executed and may not be in the blocks
// below. See the package comment. It does not wait for a page that another call is reading, so ask Withholds about
// what the fill has taken.
func (p *Pool) Reserved(chain sequence.ChainID, slot sequence.Slot) []common.Hash {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.store.pageIn(skipBusy, func() []*page {
		return p.archive.pagesOn(chain, func(on *span) bool { return on.lastSlot >= slot })
	})
	p.archive.noteOmitted(chain, slot)
	out := p.outbid(chain)
	for at, inSlot := range p.reserved.executed {
		if at >= slot {
			for _, r := range inSlot {
				out = append(out, r.transactionsOn(chain)...)
			}
		}
	}
	for _, r := range p.reserved.replaced {
		out = append(out, r.reservedOn(chain)...)
	}
	slices.SortFunc(out, common.Hash.Cmp)
	return slices.Compact(out)
}

// reservedOn lists what a bundle of which an execution was replaced reserves on a chain.
func (r *record) reservedOn(chain sequence.ChainID) []common.Hash {
	txs := r.transactionsOn(chain)
	if r.state != Undone {
		return txs
	}
	// The messages of a part that stands are relayed like any others, though the lost part stays out.
	if r.keptLonger && !r.hasLost(chain) {
		return nil
	}
	for i, tx := range r.entry.Transactions {
		if tx != nil && r.wasPublic(i) {
			txs = slices.DeleteFunc(txs, func(hash common.Hash) bool { return hash == tx.Hash() })
		}
	}
	return txs
}
