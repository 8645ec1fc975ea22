package sequencer

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/worker"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// verify runs a subblock that another operator proposed.
func (s *Sequencer) verify(ctx context.Context, p rotation.Proposed) (err error) {
	sub, hash := p.Subblock, s.hashOf(p)
	job := s.step(func(t *turn.Turn) turn.Order { return t.Check(sub, hash) })
	if job.Work == turn.Nothing {
		return nil
	}
	s.answer(ctx, job, func() { err = s.vote(ctx, job, sub, hash) })
	return err
}

// vote checks a subblock, and notes the result.
func (s *Sequencer) vote(ctx context.Context, job *worker.Job, sub *sequence.Subblock, hash common.Hash) error {
	c, err := s.check(ctx, job, sub, hash)
	job.HeadStart.Undo() // if the subblock was refused before it ran
	if err == nil {
		s.note(func(t *turn.Turn) { t.Accepted(turn.CandidateOf(c)) })
		return nil
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("%w: the round has ended before the check: %w", slots.ErrNotReady, ctx.Err())
	}
	s.note(func(t *turn.Turn) { t.Refused(hash, err) })
	s.countRefusal(err)
	return fmt.Errorf("subblock %d of slot %d: %w", sub.Index, sub.Slot, err)
}

// hashOf is a subblock's hash: known, when it is the one that was run last, or the rotation has told it.
func (s *Sequencer) hashOf(p rotation.Proposed) common.Hash {
	if known := s.known(p.Subblock); known != (common.Hash{}) {
		return known
	}
	if p.Hash != (common.Hash{}) {
		return p.Hash
	}
	return p.Subblock.Hash()
}

// known returns the hash of the subblock that was run last, and zero for any other.
func (s *Sequencer) known(sub *sequence.Subblock) common.Hash {
	if c := s.view().Candidate; c != nil && c.Subblock == sub {
		return c.Hash
	}
	return common.Hash{}
}

// check checks that a subblock follows what is agreed, and has it run.
func (s *Sequencer) check(ctx context.Context, job *worker.Job, sub *sequence.Subblock, hash common.Hash) (*slots.Candidate, error) {
	if err := sub.Check(); err != nil {
		return nil, err
	}
	current, last := job.Start.Slot, job.Start.Base
	if sub.Parent != last {
		return nil, fmt.Errorf("%w: it follows %s, agreed is %s", slots.ErrOutOfPlace, sub.Parent, last)
	}
	// A seal is taken at any index: operators with a higher setting may have agreed on more subblocks.
	if most := s.Rules().Subblocks; sub.Index >= uint64(most-1) && !sub.Last() {
		return nil, fmt.Errorf("%w: a slot has at most %d subblocks and the last one seals it: operators need the same subblocks-per-slot", slots.ErrOutOfPlace, most)
	}
	if sub.Index > 0 {
		if err := continues(current, sub); err != nil {
			return nil, err
		}
	} else if current != nil && current.Void(ctx) == "" {
		return nil, fmt.Errorf("%w: slot %d is not sealed yet", slots.ErrOutOfPlace, current.Time)
	}
	if s.sidelines.Takes(sub) {
		return s.sidelines.Check(ctx, sub, hash)
	}
	return job.HeadStart.Check(ctx, s.slots, current, sub, hash)
}

// continues says whether a subblock is the next one of the slot under construction.
func continues(current *slots.Slot, sub *sequence.Subblock) error {
	if current == nil || current.Time != sub.Slot || current.Next() != sub.Index {
		return fmt.Errorf("%w: no slot %d with %d subblocks is under construction", slots.ErrOutOfPlace, sub.Slot, sub.Index)
	}
	return nil
}
