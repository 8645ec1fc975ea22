package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/attendance"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

var (
	// ErrTooEarly ends a draft for which no slot can begin yet.
	ErrTooEarly = errors.New("no slot can begin yet")
	// ErrOvertaken ends work whose sessions no longer hold what it was to build on.
	ErrOvertaken = fmt.Errorf("%w: another subblock was verified or committed meanwhile", rotation.ErrPass)
)

// draft is this operator's next subblock, which is built before the rotation asks for it.
type draft struct {
	ctx    context.Context
	cancel context.CancelFunc
	done   chan struct{}
	// Once done:
	made *slots.Candidate
	err  error
}

func (w *Worker) newDraft() *draft {
	d := &draft{done: make(chan struct{})}
	d.ctx, d.cancel = context.WithCancel(w.Env.Ctx)
	return d
}

func (d *draft) stop() { d.cancel() }

func (d *draft) undo() {
	if d.made != nil {
		d.made.Undo()
	}
}

func (j *Job) runDraft() {
	d, w := j.draft, j.worker
	defer close(d.done)
	defer d.cancel()
	d.made, d.err = w.lead(d.ctx, j.Start, w.slotNow)
	if d.err != nil {
		w.Failed(j.Job, d.err)
	}
}

// DraftEndsWithin waits for the draft that a job awaits, but only for some time. It is also true if ctx ends.
func (j *Job) DraftEndsWithin(ctx context.Context, d time.Duration) bool {
	timer := j.worker.Env.Clock.NewTimer(d)
	defer timer.Stop()
	select {
	case <-j.draft.done:
		return true
	case <-ctx.Done():
		return true
	case <-timer.Ch():
		return false
	}
}

// AwaitDraft returns the draft. If ctx ends first, the draft is cancelled.
func (j *Job) AwaitDraft(ctx context.Context) (*slots.Candidate, error) {
	defer context.AfterFunc(ctx, j.draft.stop)()
	<-j.draft.done
	return j.draft.made, j.draft.err
}

// Build makes the subblock that the rotation waits for. It is called within Do.
func (j *Job) Build(ctx context.Context) (*slots.Candidate, error) {
	return j.worker.lead(ctx, j.Start, j.worker.slotSoon)
}

// lead makes a subblock as its leader. Nothing is left of one that fails.
func (w *Worker) lead(ctx context.Context, start turn.Start, nextSlot func(context.Context) (attendance.Slot, error)) (*slots.Candidate, error) {
	if start.Overtaken {
		return nil, ErrOvertaken
	}
	sl, from := start.Slot, start.Lead
	from.Seal = w.SealAtOnce.Load()
	from.Deadline = &w.Deadline
	if sl != nil && !from.OnCandidate && sl.Hopeless(ctx) {
		sl, from.Before = nil, nil // its chains begin anew; Commit says so
	}
	if sl == nil {
		next, err := nextSlot(ctx)
		if err != nil {
			return nil, err
		}
		from.Bounded = !next.Until.IsZero()
		if from.Bounded {
			var cancel context.CancelFunc
			ctx, cancel = w.Host.Within(ctx, next.Until.Sub(w.Env.Clock.Now()))
			defer cancel()
		}
		w.Env.Bundles.Advance(max(next.Slot, next.Newest)) // a chain that catches up does not take the set back in time
		sl = slots.New(w.Env, next.At)
		from.Seal = from.Seal || next.Try
	}
	var index uint64
	if from.Before != nil {
		index = from.Before.Index + 1
	}
	going, seal := w.Attendance.Continue(sl, index)
	from.Ready, from.Seal = going, from.Seal || seal
	c, err := sl.Lead(ctx, from)
	failed := err != nil && !errors.Is(err, rotation.ErrPass)
	if failed && w.Observer != nil && w.Env.Ctx.Err() == nil {
		w.Observer.SlotFailed(sl.Time, err)
	}
	return c, err
}

// slotNow returns the slot for a draft, which does not wait for one.
func (w *Worker) slotNow(context.Context) (attendance.Slot, error) {
	next := w.Attendance.Next(true)
	if next.Pause > 0 {
		return next, ErrTooEarly
	}
	return next, nil
}

// slotSoon returns the slot that the rotation waits for. It has a little patience with one that is about to begin.
func (w *Worker) slotSoon(ctx context.Context) (attendance.Slot, error) {
	clock := w.Env.Clock
	deadline := clock.Now().Add(w.Env.Patience)
	for {
		next := w.Attendance.Next(true)
		if next.Pause == 0 {
			return next, nil
		}
		if err := ctx.Err(); err != nil {
			return next, err
		}
		hopeless := len(next.Chains) == 0 && !next.Wait
		if hopeless || !clock.Now().Before(deadline) {
			return next, fmt.Errorf("%w: %s", rotation.ErrPass, cmp.Or(next.NotReady, "no slot is due that this operator can build"))
		}
		_ = clock.SleepCtx(ctx, min(next.Pause, limits.PollToLead))
	}
}
