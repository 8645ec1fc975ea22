package worker

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/attendance"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Worker works on the slots of the chains that build together.
type Worker struct {
	Env        *slots.Env
	Attendance *attendance.Attendance
	Host       Host
	Observer   slots.Observer // may be nil
	// Failed reports the end of work ahead that has left nothing to take back.
	Failed func(job uint64, err error)

	// Inbox has the other leaders' forecasts.
	Inbox forecast.Inbox
	// SealAtOnce has the next own subblock seal its slot.
	SealAtOnce atomic.Bool
	// Deadline is when the rotation stops waiting for an own subblock, once it has asked. A draft has begun before that is known.
	Deadline atomic.Pointer[time.Time]

	// Only Accept uses these.
	last  <-chan struct{} // closed when the newest job has ended; nil before the first
	ahead workAhead       // nil if there is none
}

// workAhead is a draft or a follower.
type workAhead interface {
	// stop has it end soon.
	stop()
	// undo takes back what it has left in the sessions. It has ended.
	undo()
}

// Job is an order with its place among the others.
type Job struct {
	turn.Order
	// HeadStart is the work on a forecast that the order's Proposal continues. Do sets it, or leaves it nil.
	HeadStart *slots.HeadStart

	worker *Worker
	after  <-chan struct{} // the end of the job before; nil for the first
	done   chan struct{}   // nil if the job does not use the sessions
	ends   workAhead       // nil if it ends none
	// The work ahead that the job does or awaits, if any.
	draft    *draft
	follower *follower
}

// Accept gives an order its place, and waits for nothing. Calls must not overlap. The caller then has to Begin or Do the job,
// or no later one runs.
func (w *Worker) Accept(order turn.Order) *Job {
	j := &Job{Order: order, worker: w}
	switch order.Work {
	case turn.Nothing:
	case turn.Draft:
		j.draft = w.newDraft()
		w.enqueue(j, j.draft)
	case turn.Follow:
		j.follower = w.newFollower(order)
		w.enqueue(j, j.follower)
	case turn.FollowOn:
		if f := w.ahead.(*follower); f.queued.CompareAndSwap(false, true) { // else a job that has yet to run reads the news
			j.follower = f
			w.place(j)
		}
	case turn.Answer:
		w.enqueue(j, nil)
	case turn.AwaitDraft:
		j.draft = w.ahead.(*draft)
	case turn.KeepDraft:
		w.ahead = nil
	}
	return j
}

// enqueue has a job end the work ahead. next is the job's own, or nil.
func (w *Worker) enqueue(j *Job, next workAhead) {
	j.ends, w.ahead = w.ahead, next
	w.place(j)
}

func (w *Worker) place(j *Job) {
	j.after, j.done = w.last, make(chan struct{})
	w.last = j.done
}

// Begin runs a job in the background if it works ahead, and otherwise does nothing.
func (j *Job) Begin() {
	var work func()
	switch {
	case j.Work == turn.Draft:
		work = j.runDraft
	case j.follower != nil:
		work = j.runForecast
	default:
		return
	}
	j.worker.Env.Go(func() { j.Do(j.worker.Env.Ctx, work) })
}

// Do waits for the jobs before, takes back what the order names, and then runs work. If the order does not use the sessions, it
// runs work at once.
func (j *Job) Do(ctx context.Context, work func()) {
	if j.done == nil {
		work()
		return
	}
	defer close(j.done)
	j.endWorkAhead(ctx)
	if j.Abandon != nil {
		j.Abandon.Abandon(ctx)
	}
	if j.Lose != nil {
		j.Lose.Lost()
	}
	work()
}

func (j *Job) endWorkAhead(ctx context.Context) {
	f, follows := j.ends.(*follower)
	switch {
	case j.ends == nil:
		j.wait()
	case follows && f.leadsTo(j.Proposal):
		defer f.stop()
		defer context.AfterFunc(ctx, f.stop)()
		j.wait() // the clients run nothing but the proposal's transactions
		j.HeadStart = f.headStart
	default:
		j.ends.stop()
		j.wait()
		j.ends.undo()
	}
}

func (j *Job) wait() {
	if j.after != nil {
		<-j.after
	}
}
