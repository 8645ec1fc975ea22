package bundlepool

import (
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Reserved cannot list the transactions of a page that is being read, or is unreadable: memory has only their keys. So a fill
// asks Reserved before it runs, and Withholds about each transaction afterwards. The page may come back between the two, and
// Withholds then still answers for what Reserved has omitted.

// Withholds says whether a transaction may be missing from an answer of Reserved, because the page with its bundle was being
// read or could not be read. It must not run alone either.
func (p *Pool) Withholds(chain sequence.ChainID, tx common.Hash) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	id := chainTx{Chain: chain, Tx: tx}
	if o, ok := p.omitted[id]; ok && p.stillReserved(o) {
		return true
	}
	return p.archive.mayHide(id)
}

// mayHide says whether a transaction may be in a page that has to come back into memory, and has not yet.
func (a *archive) mayHide(tx chainTx) bool {
	if len(a.reads) == 0 && len(a.unreadable) == 0 {
		return false
	}
	for _, s := range slices.Concat(a.with(transactionKey(tx)), a.with(operatorKey(tx))) {
		if a.reads[s.page] != nil || s.page.unreadable != nil {
			return true
		}
	}
	// Without a page's operator keys, any transaction may be one of its relays. Fills can do without transactions for the time
	// of a read, but not for as long as a page is unreadable.
	for pg := range a.reads {
		if !pg.hasOperatorKeys && pg.unreadable == nil && pg.spans[tx.Chain] != nil {
			return true
		}
	}
	return false
}

// noteOmitted is for an answer of Reserved, which lacks the pages that have yet to come back.
func (a *archive) noteOmitted(chain sequence.ChainID, slot sequence.Slot) {
	for _, pg := range slices.AppendSeq(slices.Clone(a.unreadable), maps.Keys(a.reads)) {
		if pg.omittedFrom == nil {
			pg.omittedFrom = map[sequence.ChainID]sequence.Slot{}
		}
		if from, ok := pg.omittedFrom[chain]; !ok || slot < from {
			pg.omittedFrom[chain] = slot
		}
	}
}

// omission says that Reserved has answered for a slot without looking at a bundle.
type omission struct {
	bundle common.Hash
	slot   sequence.Slot
}

// keepWithholding takes the bundles of a page that has come back.
func (m *memory) keepWithholding(pg *page, records []*record) {
	for chain, slot := range pg.omittedFrom {
		for _, r := range records {
			for _, tx := range r.transactionsOn(chain) {
				m.omitted[chainTx{chain, tx}] = omission{r.entry.Hash, slot}
			}
		}
	}
}

// stillReserved says whether Reserved would list the bundle's transactions if it were asked about that slot again.
func (m *memory) stillReserved(o omission) bool {
	if s := m.archive.find(o.bundle); s != nil {
		return !s.safe && s.Slot >= o.slot
	}
	r := m.active[o.bundle]
	if r == nil {
		return false
	}
	return r.wasReplaced() || r.state == Executed && r.slot >= o.slot
}

// forgetOmitted drops the omissions that no longer matter.
func (m *memory) forgetOmitted() {
	maps.DeleteFunc(m.omitted, func(_ chainTx, o omission) bool { return !m.stillReserved(o) })
}
