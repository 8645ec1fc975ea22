package slots

import (
	"context"
	"errors"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// role is the part of making a subblock in which the leader and the other operators differ: leading makes it,
// checking runs what was proposed.
type role interface {
	// unready is the error to return when a chain cannot be worked on now.
	unready() error
	// openings decides what the slot's blocks are opened with, or checks it.
	openings(ctx context.Context, sl *Slot) error
	// absences decides, from the second subblock on, whether the slot goes on without chains that cannot be worked on.
	absences(sl *Slot) error
	// order fills the blocks, or runs the steps of the subblock.
	order(ctx context.Context, c *Candidate) error
	// seal states the results of the subblock, or compares them, and seals the blocks if it is the last.
	seal(ctx context.Context, c *Candidate) error
}

// make takes the slot's next subblock through all stages up to the vote. ctx is that of the slot's lease. onCandidate:
// the subblock before is still a candidate, and the sessions contain it. After an error nothing is left of the new one.
func (sl *Slot) make(ctx context.Context, by role, sub *sequence.Subblock, onCandidate bool) (_ *Candidate, err error) {
	c, run := &Candidate{Subblock: sub, slot: sl}, sl.env.running()
	defer func() {
		if err != nil {
			c.Undo()
			run.doubt(sl, sub, err)
		}
	}()
	if sub.Index == 0 {
		if err := sl.open(ctx, by); err != nil {
			return nil, err
		}
	} else {
		sl.resume(ctx, onCandidate)
		if err := ctx.Err(); err != nil { // the blocks' errors then excuse no absence
			return nil, err
		}
		if err := by.absences(sl); err != nil {
			return nil, err
		}
		c.mark()
	}
	if err := by.order(ctx, c); err != nil {
		return nil, err
	}
	run.readBalances(ctx, sl, sub.Index)
	if err := by.seal(ctx, c); err != nil {
		return nil, err
	}
	c.done()
	return c, nil
}

// open opens the slot's blocks: attributes, sessions, and the executor's slot with their deposits.
func (sl *Slot) open(ctx context.Context, by role) error {
	watch := sl.watch(0)
	for _, b := range sl.blocks {
		if b.err != nil {
			return fmt.Errorf("%w: chain %s: %w", by.unready(), b.ID, b.err)
		}
	}
	if err := by.openings(ctx, sl); err != nil {
		return err
	}
	watch.lap(StageAttributes, &sl.report.Attributes)
	if err := sl.env.opening().openSessions(ctx, sl); err != nil {
		return err
	}
	watch.lap(StageOpen, &sl.report.Open)
	return nil
}

// doubt notes that a chain's client differs from op-node about the block with the subblock: this operator does not lead
// with the same content again.
func (r *running) doubt(sl *Slot, sub *sequence.Subblock, err error) {
	broken, ok := errors.AsType[*builder.ChainError](err)
	if !ok || !errors.Is(err, engine.ErrDiffers) {
		return
	}
	b := sl.block(broken.Chain)
	empty := !hasSteps(sub, broken.Chain)
	if empty && sub.Index > 0 {
		b.disputed = broken.Err
	}
	b.Differs(broken.Err, empty && sub.Index == 0)
	r.doubts.Differs(broken.Chain, sub)
}
