package builder

import (
	"cmp"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// uncovered is the gas that nobody would answer for if the bundle failed.
func (r *run) uncovered(e *bundlepool.Entry) uint64 {
	if r.Credit == nil {
		return 0
	}
	return r.Credit.Uncovered(credit.Attempts, e.Declared())
}

// affords says whether the leader can afford that a bundle fails.
func (r *run) affords(e *bundlepool.Entry) bool {
	return r.allowance.Full() || r.allowance.Admits(r.uncovered(e))
}

// byCredit puts those first who can answer for a failure, but only while failures abound: otherwise arrival decides.
func (r *run) byCredit(pending []*bundlepool.Entry) []*bundlepool.Entry {
	if !r.allowance.Scarce() {
		return pending
	}
	rank := make(map[common.Hash]uint64, len(pending))
	for _, e := range pending {
		rank[e.Hash] = r.uncovered(e)
	}
	return slices.SortedStableFunc(slices.Values(pending), func(a, b *bundlepool.Entry) int { return cmp.Compare(rank[a.Hash], rank[b.Hash]) })
}

// charge has the senders of a bundle answer for the gas of an attempt that no block pays for.
func (r *run) charge(e *bundlepool.Entry, at *Attempt, outcome *bundlepool.Outcome) {
	unpaid := at.used
	if outcome.Kind == bundlepool.Execute {
		unpaid = at.vain
	}
	if r.Credit == nil || len(unpaid) == 0 {
		return
	}
	wasted := credit.Work{}
	for item, gas := range unpaid {
		wasted[e.Payer(max(item, 0))] += gas // the first sender has asked for the leading transaction
	}
	if (at.crowded || at.hindered) && r.allowance.Spares(wasted.Total()) { // that is not their fault
		r.allowance.Spend(wasted.Total())
		return
	}
	r.allowance.Spend(r.Credit.Spend(credit.Attempts, wasted))
}

// earn gives the senders of the subblock's bundles credit for the gas that these have used.
func (a *Agreed) earn() {
	if a.Credit == nil || a.Results == nil {
		return
	}
	for w := range sequence.Works(a.Subblock.Steps) {
		if w.Kind != sequence.BundleStep {
			continue
		}
		e, ok := a.Bundles.Get(w.Steps[0].Bundle)
		if !ok {
			continue
		}
		paid := credit.Work{}
		for _, r := range slices.Concat(a.Results[w.First : w.First+len(w.Steps)]...) {
			if sender, ok := e.SenderOf(r.Hash); ok { // the operator has paid for relays
				paid[sender] += r.GasUsed
			}
		}
		a.Credit.Earn(paid)
	}
}
