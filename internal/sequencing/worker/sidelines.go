package worker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Sidelines has a worker for each chain that is set aside. Such a chain's client would outlast a round, so each of its blocks
// is made in the background, as a slot of its own. A leader offers a finished one when package pace gives it a turn. A voter whose
// client is slow too checks it in the background. If that takes longer than the voter may wait, the round is lost, and a later
// leader offers the same block again.
type Sidelines struct {
	main *Worker

	mu    sync.Mutex // guards lines and the jobs that they name, and is held over no other call
	lines []*sideline
}

// NewSidelines returns those of a worker, with no chain set aside.
func NewSidelines(main *Worker) *Sidelines { return &Sidelines{main: main} }

// Add gives a chain its own worker.
func (b *Sidelines) Add(c *chains.Chain) {
	l := &sideline{Chain: c, env: b.main.Env.Beside()}
	l.ctx, l.stop = context.WithCancel(b.main.Env.Ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, l)
}

// Remove ends the work on a chain that returns.
func (b *Sidelines) Remove(c *chains.Chain) {
	l, _ := b.line(c.ID)
	if l == nil {
		return
	}
	l.stop()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = slices.DeleteFunc(b.lines, func(other *sideline) bool { return other == l })
}

// Any says whether a chain is set aside.
func (b *Sidelines) Any() bool { return len(b.all()) > 0 }

func (b *Sidelines) all() []*sideline {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.lines)
}

// line returns a chain's worker and its job. Both are nil for a chain that is not set aside.
func (b *Sidelines) line(id sequence.ChainID) (*sideline, *blockJob) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.lines {
		if l.ID == id {
			return l, l.job
		}
	}
	return nil, nil
}

// replace cancels a chain's job and gives it another, unless it has got one meanwhile. Either may be nil.
func (b *Sidelines) replace(l *sideline, old, next *blockJob) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l.job != old {
		return false
	}
	if old != nil {
		old.cancel()
	}
	l.job = next
	return true
}

// Tend begins the jobs that can begin. It has to be called every limits.PollAside while Any.
func (b *Sidelines) Tend() {
	for _, l := range b.all() {
		_, j := b.line(l.ID)
		if j == nil || j.spent(l.env.Clock.Now()) {
			next := b.ownJob(l)
			if !b.replace(l, j, next) || next == nil {
				continue
			}
			j = next
		}
		b.start(l, j)
	}
}

// ownJob returns the job of building the chain's next block, nil if that is not due. While a quorum can build on the chain,
// other leaders do.
func (b *Sidelines) ownJob(l *sideline) *blockJob {
	at, why := l.Readiness(nil)
	if !why.Buildable() || l.env.Clock.Now().Before(time.Unix(int64(at.Head.Time), 0)) {
		return nil
	}
	if standing := b.main.Attendance.Standing(l.ID); standing.Resting || !standing.LeftOut {
		return nil
	}
	return l.newJob(common.Hash{}, func(ctx context.Context) (*slots.Candidate, error) { return slots.LeadBeside(ctx, l.env, at) })
}

// start runs a job, unless it has begun, or the job before or the delivery of the last block has not ended.
func (b *Sidelines) start(l *sideline, j *blockJob) {
	if !b.mayStart(l, j) {
		return
	}
	if _, why := l.Readiness(nil); why.Cause == chains.CatchingUp || l.LeasedFor() > 0 {
		return
	}
	b.mu.Lock()
	may := l.mayStart(j)
	if may {
		l.started = j
	}
	b.mu.Unlock()
	if may {
		b.main.Host.Block(l.ID, func() { l.run(j) })
	}
}

func (b *Sidelines) mayStart(l *sideline, j *blockJob) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return l.mayStart(j)
}

// Finished returns the timestamp of a chain's block that can be offered, 0 if there is none.
func (b *Sidelines) Finished(id sequence.ChainID) sequence.Slot {
	if _, j := b.line(id); j.finished() {
		return j.made.Subblock.Slot
	}
	return 0
}

// Offer places a chain's finished block after an agreed subblock. It returns nil if the block is given up.
func (b *Sidelines) Offer(ctx context.Context, id sequence.ChainID, parent common.Hash) *slots.Candidate {
	l, j := b.line(id)
	if !j.finished() {
		return nil
	}
	b.main.Attendance.Offered(id)
	j.offers++
	placed, err := j.made.Offer(ctx, parent)
	if err == nil && j.offers <= limits.MaxOffers {
		return placed
	}
	env := b.main.Env
	env.Log.Debug("Block of a chain that is set aside is given up", "chain", id, "offers", j.offers, "err", err)
	if err == nil && j.own() { // one of its transactions may be the cause
		env.Setback(slots.Setback{Cause: slots.Inadmissible, Env: env, Subblock: j.made.Subblock})
	}
	b.replace(l, j, nil)
	return nil
}

// Takes says whether a subblock is a whole slot of one chain that is set aside.
func (b *Sidelines) Takes(sub *sequence.Subblock) bool {
	wholeSlot := sub.Index == 0 && sub.Last()
	if !wholeSlot || len(sub.Openings) != 1 || sub.Decrypted() > 0 {
		return false
	}
	c := b.main.Attendance.Chain(sub.Openings[0].Chain)
	return c != nil && c.Aside()
}

// Check has such a subblock run in the background, and waits for the result as long as package pace allows.
func (b *Sidelines) Check(ctx context.Context, sub *sequence.Subblock, hash common.Hash) (*slots.Candidate, error) {
	id := sub.Openings[0].Chain
	b.main.Attendance.Offered(id)
	j := b.jobFor(id, slots.Content(sub))
	if j != nil && !j.ended() {
		clock := b.main.Env.Clock
		timer := clock.NewTimer(b.main.Attendance.Next(false).CheckUntil.Sub(clock.Now()))
		defer timer.Stop()
		select {
		case <-j.done:
		case <-timer.Ch():
		case <-ctx.Done():
		}
	}
	switch {
	case j == nil || !j.ended():
		return nil, fmt.Errorf("%w: chain %s is set aside, and its client has not run the block yet", slots.ErrNotReady, id)
	case j.err != nil:
		return nil, j.err
	}
	return j.made.Accept(ctx, sub, hash)
}

// jobFor returns the job that runs an offered block. That takes the place of an own one, so that all operators come to
// have the same block. It is nil while another offer is run: a leader cannot keep that from ever ending.
func (b *Sidelines) jobFor(id sequence.ChainID, content *sequence.Subblock) *blockJob {
	hash := content.Hash()
	for {
		l, j := b.line(id)
		switch {
		case l == nil:
			return nil
		case j.runs(hash):
			return j
		case j.checksOffer():
			return nil
		}
		next := l.newJob(hash, func(ctx context.Context) (*slots.Candidate, error) {
			return slots.Check(ctx, l.env, nil, content, hash)
		})
		if b.replace(l, j, next) {
			b.start(l, next)
			return next
		}
		next.cancel() // Tend has just given the chain a job
	}
}

// Committed ends the jobs on the blocks that an agreed subblock has decided.
func (b *Sidelines) Committed(sub *sequence.Subblock) {
	for _, r := range sub.Results {
		if l, j := b.line(r.Chain); j != nil {
			b.replace(l, j, nil)
		}
	}
}
