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
}

func newReservations() reservations {
	return reservations{replaced: map[common.Hash]*record{}, executed: map[sequence.Slot]map[common.Hash]*record{}}
}

// add takes an active bundle. The pending ones that were never executed are in waitingBundles.
func (v *reservations) add(r *record) {
	switch {
	case r.wasReplaced():
		v.replaced[r.entry.Hash] = r
	case r.state == Executed:
		if v.executed[r.slot] == nil {
			v.executed[r.slot] = map[common.Hash]*record{}
		}
		v.executed[r.slot][r.entry.Hash] = r
	}
}

func (v *reservations) remove(r *record) {
	delete(v.replaced, r.entry.Hash)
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
		out = append(out, r.transactionsOn(chain)...)
	}
	slices.SortFunc(out, common.Hash.Cmp)
	return slices.Compact(out)
}
