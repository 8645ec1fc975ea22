package builder

import (
	"cmp"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// rationing bounds the work of attempts that no block pays for.
type rationing struct {
	book *credit.Book // nil: all bundles are tried
	*credit.Allowance
}

// uncovered is the gas that nobody would answer for if the bundle failed.
func (r rationing) uncovered(e *bundlepool.Entry) uint64 {
	if r.book == nil {
		return 0
	}
	return r.book.Uncovered(credit.Attempts, e.Declared())
}

// affords says whether the leader can afford that a bundle fails.
func (r rationing) affords(e *bundlepool.Entry) bool {
	return r.Full() || r.Admits(r.uncovered(e))
}

// byCredit puts those first who can answer for a failure, but only while failures abound: otherwise arrival decides.
func (r rationing) byCredit(pending []*bundlepool.Entry) []*bundlepool.Entry {
	if !r.Scarce() {
		return pending
	}
	rank := make(map[common.Hash]uint64, len(pending))
	for _, e := range pending {
		rank[e.Hash] = r.uncovered(e)
	}
	return slices.SortedStableFunc(slices.Values(pending), func(a, b *bundlepool.Entry) int { return cmp.Compare(rank[a.Hash], rank[b.Hash]) })
}

// charge has the senders of a bundle answer for the gas of an attempt that no block pays for, unless that is not their fault
// and little is wasted.
func (r rationing) charge(e *bundlepool.Entry, x *execution, cause outcome.Cause, excused bool) {
	unpaid := x.used
	if cause == outcome.Included {
		unpaid = x.unpaidGas
	}
	if r.book == nil || len(unpaid) == 0 {
		return
	}
	wasted := credit.Work{}
	for item, gas := range unpaid {
		wasted[e.Payer(max(item, 0))] += gas // the first sender has asked for the leading transaction
	}
	if (excused || cause == outcome.NoRoom) && r.Spares(wasted.Total()) {
		r.Spend(wasted.Total())
		return
	}
	r.Spend(r.book.Spend(credit.Attempts, wasted))
}
