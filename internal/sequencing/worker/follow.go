package worker

import (
	"context"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// follower runs another leader's forecast. It has a job only while there is news, so it keeps the sessions no longer than the
// clients work.
type follower struct {
	ctx    context.Context
	cancel context.CancelFunc
	job    uint64
	leader common.Address
	stream *forecast.Stream // nil if the leader has just begun one on another subblock
	queued atomic.Bool      // a job waits to read the news

	// Only jobs use these.
	taken     *forecast.Forecast // the newest that was run
	headStart *slots.HeadStart   // nil before the first piece
	givenUp   bool
}

func (w *Worker) newFollower(order turn.Order) *follower {
	f := &follower{job: order.Job, leader: order.Leader, stream: w.Inbox.Stream(order.Leader, order.Start.Base)}
	f.ctx, f.cancel = w.Host.Within(w.Env.Ctx, w.Attendance.Pace().Follow())
	f.queued.Store(true)
	return f
}

func (f *follower) stop() { f.cancel() }

func (f *follower) undo() { f.headStart.Undo() }

// leadsTo closes the stream, and says whether a proposal continues it. The proposal may be nil.
func (f *follower) leadsTo(proposal *sequence.Subblock) bool {
	if proposal == nil || f.stream == nil || f.ctx.Err() != nil { // old sessions may have expired
		return false
	}
	f.stream.Forecast() // reads what has come
	f.stream.Close()
	told := f.stream.Forecast()
	return told != nil && told.LeadsTo(proposal)
}

// runForecast has the clients run what is new in the forecast.
func (j *Job) runForecast() {
	f, w := j.follower, j.worker
	f.queued.Store(false)
	if f.givenUp {
		return
	}
	err := f.readOn(w.Env, j.Start)
	if err == nil {
		return
	}
	w.Env.Log.Debug("Leader's forecast is not followed", "leader", f.leader, "err", err)
	f.givenUp = true
	f.undo()
	w.Failed(f.job, err)
}

func (f *follower) readOn(env *slots.Env, start turn.Start) error {
	if f.stream == nil {
		return ErrOvertaken
	}
	told := f.stream.Forecast()
	if told == f.taken {
		return nil
	}
	f.taken = told
	if err := f.ctx.Err(); err != nil {
		return err
	}
	if f.headStart == nil {
		if err := fits(told, start); err != nil {
			return err
		}
		f.headStart = slots.NewHeadStart(env, start.Slot, start.Lead)
	}
	return f.headStart.Run(f.ctx, told)
}

// fits says whether a forecast is of the subblock that comes next.
func fits(told *forecast.Forecast, start turn.Start) error {
	if start.Overtaken {
		return ErrOvertaken
	}
	opens := start.Slot == nil && told.Index == 0
	goesOn := start.Slot != nil && told.Slot == start.Slot.Time && told.Index == start.Before.Index+1
	if !opens && !goesOn {
		return slots.ErrOutOfPlace
	}
	return nil
}
