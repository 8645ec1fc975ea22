package worker

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// sideline is the worker of one chain that is set aside. It runs one job at a time.
type sideline struct {
	*chains.Chain
	env  *slots.Env
	ctx  context.Context // ends when the chain returns
	stop context.CancelFunc

	job     *blockJob // on the chain's next block; may be nil
	started *blockJob // the newest that has begun, which may have been cancelled since; nil before the first
}

// blockJob builds the next block of such a chain, or checks one that was offered.
type blockJob struct {
	offered common.Hash // of the slots.Content that it checks; zero if it builds
	work    func(context.Context) (*slots.Candidate, error)
	ctx     context.Context
	cancel  context.CancelFunc
	done    chan struct{}
	offers  int // by this operator. Only the rotation's calls use it

	// Once done:
	made    *slots.Candidate
	content common.Hash // of what it has made
	err     error
	endedAt time.Time
}

func (l *sideline) newJob(offered common.Hash, work func(context.Context) (*slots.Candidate, error)) *blockJob {
	j := &blockJob{offered: offered, work: work, done: make(chan struct{})}
	j.ctx, j.cancel = context.WithCancel(l.ctx)
	return j
}

func (l *sideline) mayStart(j *blockJob) bool {
	return l.job == j && l.started != j && (l.started == nil || l.started.ended())
}

func (l *sideline) run(j *blockJob) {
	defer close(j.done)
	defer j.cancel()
	j.made, j.err = j.work(j.ctx)
	j.endedAt = l.env.Clock.Now()
	if j.err == nil {
		j.content = slots.Content(j.made.Subblock).Hash()
	} else if j.ctx.Err() == nil {
		l.env.Log.Debug("Block of a chain that is set aside has failed", "chain", l.ID, "own", j.own(), "err", j.err)
	}
}

func (j *blockJob) own() bool { return j.offered == common.Hash{} }

func (j *blockJob) ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// spent says that the job has ended, and that another has to take its place. After a failure there is a pause.
func (j *blockJob) spent(now time.Time) bool {
	switch {
	case !j.ended():
		return false
	case j.err != nil:
		return now.Sub(j.endedAt) >= plan.Poll
	}
	return j.made.Stale()
}

// The next ones may be asked of no job.

// finished says that the job has made a block which can still be used.
func (j *blockJob) finished() bool { return j != nil && j.ended() && j.err == nil && !j.made.Stale() }

// checksOffer says that the job has yet to finish with a block that was offered.
func (j *blockJob) checksOffer() bool { return j != nil && !j.own() && !j.ended() }

// runs says that the job has made a block with some content, or is checking it.
func (j *blockJob) runs(content common.Hash) bool {
	if j.checksOffer() {
		return j.offered == content
	}
	return j.finished() && j.content == content
}
