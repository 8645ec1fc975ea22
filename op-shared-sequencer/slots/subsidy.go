package slots

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The subsidy's budget counts a slot once it is stored, when no draft is under way. Until then a leader deducts the slot's earlier
// subblocks itself. So a draft sees each of them once, however it overlaps the commit of the one before.

// purse returns what a leader may spend in the subblock after another, which is nil for the slot's first.
func (sl *Slot) purse(of *subsidy.Budget, before *sequence.Subblock) *subsidy.Purse {
	return sl.outlay.Left(of, sl.Time, sl.upTo(before))
}

// noteOutlay keeps those of the candidate's results that the subsidy is counted by.
func (c *Candidate) noteOutlay() {
	c.slot.outlay.NoteSteps(c.Subblock.Steps, c.results, func(id sequence.ChainID) engine.Session { return c.slot.block(id).session })
}

// countSubsidy is for a slot that is stored.
func (a announcing) countSubsidy(sl *Slot) {
	sl.outlay.Count(a.builder.Subsidy, sl.agreed...)
}
