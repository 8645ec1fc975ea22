package slots

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// endingsShare is the part of a subblock's limits that its endings may take: one of this many. It comes out of what
// budget.Limits.Room leaves free.
const endingsShare = 128

// mayEnd says whether the subblock before may still end a bundle. A draft then neither runs nor lists it.
func (l *leading) mayEnd(bundle common.Hash) bool { return l.OnCandidate && l.Before.Lists(bundle) }

// endings are those that the leader lists in its subblock, whose steps are complete.
func (l *leading) endings(c *Candidate) []sequence.Ending {
	sl := c.slot
	if l.ended == nil || !sl.rules.Agreed() || l.bare() {
		return nil
	}
	runs := map[common.Hash]bool{} // the pool does not know that yet
	for _, sub := range []*sequence.Subblock{l.Before, c.Subblock} {
		if sub == nil {
			continue
		}
		for run := range sub.Bundles() {
			runs[run[0].Bundle] = true
		}
	}
	limit := sl.rules.Limits.Subblock
	return l.ended(bundlepool.Listing{
		Failed: c.FailedBundles(),
		Omit:   func(bundle common.Hash) bool { return runs[bundle] || l.mayEnd(bundle) },
		Most:   limit.Items / endingsShare,
		Bytes:  limit.Bytes / endingsShare,
	})
}

// FailedBundles returns the pool's bundles that failed while this operator built the candidate, which it has Led.
func (c *Candidate) FailedBundles() map[common.Hash]*bundlepool.Failure {
	failed := map[common.Hash]*bundlepool.Failure{}
	for _, t := range c.order.Bundles {
		if t.Outcome.Kind == bundlepool.Fail {
			failed[t.Hash] = t.Outcome.Result.Failed
		}
	}
	return failed
}

// Led says whether this operator has built the candidate.
func (c *Candidate) Led() bool { return c.order != nil }
