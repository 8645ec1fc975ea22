package bundlepool

import (
	"cmp"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
)

// A wallet transaction that a gateway has measured can bind (package walletqueue), and then pays. So such transactions have a
// quarter of a full pool, whatever their senders' credit.

// staleAfter is how many seconds a measured transaction holds its place by its tip. If it still waits then, it is outbid, or
// its needs cannot be met, and then any tip is free.
const staleAfter = 6

// Measure is what a gateway has found that a wallet transaction needs, or nil.
func (e *Entry) Measure() *fees.Measure { return e.measure }

// Runnable says that a wallet transaction had its sender's next nonce and the funds when it arrived.
func (e *Entry) Runnable() bool { return e.runnable }

// AttachMeasure gives a measure to a wallet transaction that came without one, or lost it in a restart. It reports whether the
// bundle had one already, which it then keeps. That one gets the sketch if it has none.
// The pool keeps no measure of a bundle that it does not have.
func (p *Pool) AttachMeasure(bundle common.Hash, measure *fees.Measure) (had bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.attachMeasure(bundle, measure)
}

func (m *memory) attachMeasure(bundle common.Hash, measure *fees.Measure) (had bool) {
	r := m.active[bundle]
	if r == nil {
		return false
	}
	had = r.entry.measure != nil
	switch {
	case measure == nil:
	case !had:
		r.entry = new(*r.entry) // a builder may be reading the old one
		r.entry.setMeasure(measure)
	case r.entry.measure.Sketch == nil && measure.Sketch != nil:
		r.entry = new(*r.entry)
		r.entry.measure = r.entry.measure.WithSketch(measure.Sketch)
	}
	return had
}

// setMeasure is for an entry that is not shared yet. It does nothing unless that is a wallet transaction without a measure.
func (e *Entry) setMeasure(measure *fees.Measure) {
	if measure != nil && e.measure == nil && IsWalletTx(e.Bundle) {
		e.measure = measure.Of(e.Bundle.Items[0].Chain, e.Transactions[0])
	}
}

// rankWithPredecessor lets a wallet transaction without a measure into the quarter behind one that is in it. No gateway can measure
// it before that one's remote calls have run.
func (m *memory) rankWithPredecessor(e *Entry, at accountNonce) {
	if e.measure != nil || at.nonce == 0 {
		return
	}
	for _, hash := range m.walletTxByNonce[accountNonce{at.chainAccount, at.nonce - 1}] {
		if r := m.find(hash); r != nil && r.state == Pending && r.entry.inQuarter() {
			e.rank = slices.MinFunc([]*big.Int{e.tip(), r.entry.tip()}, (*big.Int).Cmp)
		}
	}
}

func (e *Entry) inQuarter() bool { return e.measure != nil || e.rank != nil }

// tip is that by which it holds its place in the quarter.
func (e *Entry) tip() *big.Int { return cmp.Or(e.rank, e.Transactions[0].GasTipCap()) }

func (m *memory) stale(r *record) bool { return r.arrivedIn+staleAfter < m.slot }

// quarter is what measured transactions leave of theirs.
type quarter struct {
	bundles, bytes int
	weakest        *record // that gives way first
}

func (q quarter) holds(bundles, bytes int) bool { return bundles <= q.bundles && bytes <= q.bytes }

func (m *memory) quarterOf(waiting []*record) quarter {
	q := quarter{bundles: m.cfg.MaxBundles / 4, bytes: m.cfg.MaxBytes / 4}
	for _, r := range waiting {
		if !r.entry.inQuarter() || r.undone > 0 {
			continue
		}
		q.bundles, q.bytes = q.bundles-1, q.bytes-r.entry.Size
		if q.weakest == nil || m.givesWayBefore(r, q.weakest) {
			q.weakest = r
		}
	}
	return q
}

// givesWayBefore orders measured transactions for eviction: stale ones first, then by their tips. In a tie, r gives way.
func (m *memory) givesWayBefore(r, other *record) bool {
	if m.stale(r) != m.stale(other) {
		return m.stale(r)
	}
	return r.entry.tip().Cmp(other.entry.tip()) <= 0
}
