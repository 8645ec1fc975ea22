package sequencer

import (
	"context"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/worker"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// offer makes the finished block of a chain that is set aside the candidate, if it is its turn. Otherwise it returns nil.
func (s *Sequencer) offer(ctx context.Context) *sequence.Subblock {
	t := s.view()
	if t.Open.Slot != nil {
		return nil
	}
	chain := s.attendance.Next(true).Offer
	if chain == 0 {
		return nil
	}
	c := s.sidelines.Offer(ctx, chain, t.Agreed)
	if c == nil {
		return nil
	}
	s.step(func(t *turn.Turn) turn.Order { return t.Offered(turn.CandidateOf(c)) }).Do(ctx, func() {})
	return c.Subblock
}

// offerFirst is offer. A solo operator also waits for such a block while its draft waits for the cut, since it needs no round
// for it. Both results are nil when the draft is done.
func (s *Sequencer) offerFirst(ctx context.Context) (*sequence.Subblock, error) {
	if !s.sidelines.Any() {
		return nil, nil
	}
	if sub := s.offer(ctx); sub != nil || s.view().Voted {
		return sub, nil
	}
	s.step((*turn.Turn).Draft).Begin()
	job := s.step((*turn.Turn).Ask)
	for job.Work == turn.AwaitDraft && !job.DraftEndsWithin(ctx, limits.PollAside) {
		if sub := s.offer(ctx); sub != nil {
			return sub, nil
		}
	}
	if s.view().Phase == turn.Waiting { // to build the slot now would keep offers out until its cut
		return nil, fmt.Errorf("%w: %w", rotation.ErrPass, worker.ErrTooEarly)
	}
	return nil, nil
}
