package sequencer

import (
	"context"
	"errors"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/worker"
)

// view returns the turn after its last step. Nobody may change it.
func (s *Sequencer) view() *turn.Turn { return s.turn.Load() }

// step takes one step of the turn, and returns the job that it orders. The caller has to Begin or Do that.
func (s *Sequencer) step(event func(*turn.Turn) turn.Order) *worker.Job {
	s.stepping.Lock()
	defer s.stepping.Unlock()
	next := *s.view()
	order := event(&next)
	s.turn.Store(&next)
	return s.worker.Accept(order)
}

// note takes a step that orders nothing.
func (s *Sequencer) note(event func(*turn.Turn)) {
	s.step(func(t *turn.Turn) turn.Order {
		event(t)
		return turn.Order{}
	})
}

// answer does the work of a call of the rotation, and then begins the work ahead that has waited for it.
func (s *Sequencer) answer(ctx context.Context, job *worker.Job, work func()) {
	job.Do(ctx, work)
	s.step((*turn.Turn).Answered).Begin()
}

// failed takes in the end of work ahead.
func (s *Sequencer) failed(job uint64, err error) {
	waits := errors.Is(err, worker.ErrTooEarly)
	s.note(func(t *turn.Turn) { t.Failed(job, waits) })
	if waits {
		s.wake()
	}
}
