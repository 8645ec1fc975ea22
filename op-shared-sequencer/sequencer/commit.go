package sequencer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Agreed is the agreement of the newest durable slot.
func (s *Sequencer) Agreed() []byte {
	a, err := s.ledger.Agreement()
	if err != nil {
		s.fatal(fmt.Errorf("reading the newest agreement of the ledger: %w", err))
	}
	return a
}

// commit takes an agreed subblock.
func (s *Sequencer) commit(ctx context.Context, in rotation.Committed) (err error) {
	sub, began := in.Subblock, s.clock.Now()
	in.Hash = s.hashOf(in.Proposed)
	before := s.view()
	verified := before.Has(in.Hash)
	if err := s.commitEndings(in, verified, before.Open.Slot); err != nil {
		return commitError(sub, err)
	}
	if err := s.commitLane(in, verified); err != nil {
		return commitError(sub, err)
	}
	job := s.step(func(t *turn.Turn) turn.Order { return t.Commit(sub, in.Hash, in.How.Height > 0) })
	if job.Abandon != nil {
		s.metrics.SlotAbandoned()
	}
	s.answer(ctx, job, func() { err = s.takeIn(ctx, in, before, began) })
	return err
}

func commitError(sub *sequence.Subblock, err error) error {
	return fmt.Errorf("committing subblock %d of slot %d: %w", sub.Index, sub.Slot, err)
}

// commitLane gives an agreed subblock to the lane. verified is nil if this operator has not run it.
func (s *Sequencer) commitLane(in rotation.Committed, verified *slots.Candidate) error {
	var why lane.Failures
	if verified != nil {
		why = verified.Failures
	}
	if err := s.lane.Commit(in.Subblock, in.Hash, why); err != nil {
		return err
	}
	if after := s.lane.State(); in.Subblock.Lane != nil || after != nil && after.Run != nil {
		s.run(func() { s.lane.Vote() }) // its shares are ready then, when the next vote needs them
	}
	return nil
}

// takeIn makes a subblock the newest of what is agreed, and stores the slot that it seals. before is the turn as it was when the
// rotation decided.
func (s *Sequencer) takeIn(ctx context.Context, in rotation.Committed, before *turn.Turn, decided time.Time) error {
	sub := in.Subblock
	c := before.Has(in.Hash)
	if c == nil { // it was agreed without this operator, or against its vote
		s.metrics.SubblockUnverified()
		if sub.Index > 0 {
			if err := continues(before.Open.Slot, sub); err != nil {
				return commitError(sub, err)
			}
		}
		c = slots.Unverified(s.slots, before.Open.Slot, sub, in.Hash)
	}
	defer s.sidelines.Committed(sub)
	c.Commit(in.How, decided)
	s.note(func(t *turn.Turn) { t.Committed(turn.CandidateOf(c), c.Slot().Due()) })
	if !sub.Last() {
		c.Announce()
	} else if err := s.finish(ctx, c, in.Agreement); err != nil {
		return err
	}
	s.attendance.Agreed(sub, before.Refusal(in.Hash))
	return nil
}

// lost takes back what was noted of a slot that could not be made durable.
func (s *Sequencer) lost(sl *slots.Slot, err error) {
	if errors.Is(err, ledger.ErrBroken) {
		s.fatal(err) // whether the slot is in it shows when it is opened again
	}
	s.note(func(t *turn.Turn) { t.ResetTo(sl.Base()) })
	s.lane.Lost(sl.Base())
	if s.observer != nil {
		s.observer.SlotFailed(sl.Time, err)
	}
}

// After how many slots the ledger notes what of the chains is final and safe: each note costs a synced write.
const (
	finalEvery = 32
	pruneEvery = 256
)

// finish stores, delivers and reports the slot that a committed candidate seals.
func (s *Sequencer) finish(ctx context.Context, c *slots.Candidate, agreement []byte) error {
	sl := c.Slot()
	if err := c.Finish(ctx, agreement); err != nil {
		s.lost(sl, err)
		return err
	}
	s.lane.Stored()
	if n := sl.Height(); n%finalEvery == 0 {
		prune := n%pruneEvery == 0
		s.run(func() { // the next slot does not wait for it
			for _, c := range s.attendance.Chains() {
				c.Tidy(prune, s.cfg.Retention)
			}
		})
	}
	report := sl.Report()
	s.origins.sealed(&report)
	if s.observer != nil {
		s.observer.SlotSealed(report)
	}
	return nil
}
