package sequencer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/attendance"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// A chain that is set aside has its blocks made in the background, each as a slot of its own. A leader offers a finished one
// in the time that the other chains leave. A voter whose client is slow too checks it in the background, and waits for the
// result only in that time. If it needs longer, the round is lost, and a later leader offers the same block again.

const (
	// owedFor is how soon after a slot of the other chains a block is offered even if they leave no time, and overdueAfter
	// how long it waits for such a turn before it takes any.
	owedFor      = 100 * time.Millisecond
	overdueAfter = 3 * time.Second
)

// job is the work on the next block of a chain that is set aside.
type job struct {
	own    bool // this operator builds the block; else it checks one that was offered
	cancel context.CancelFunc
	done   chan struct{}

	// Guarded by sidelines.mu.
	content common.Hash // of slots.Content; zero while an own block is built
	made    *slots.Candidate
	err     error
	since   time.Time // that the block is finished, and was not offered by anybody
	offers  int
}

// viable says whether a job still runs, or has made a block that can still be used. The caller holds sidelines.mu.
func (j *job) viable() bool { return j.err == nil && (j.made == nil || !j.made.Stale()) }

// checksOffer says whether a job is still checking a block that was offered. The caller holds sidelines.mu.
func (j *job) checksOffer() bool { return !j.own && j.made == nil && j.err == nil }

func (j *job) ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// sideline is a chain that is set aside.
type sideline struct {
	chain *chains.Chain
	env   *slots.Env
	ctx   context.Context // ends when the chain returns
	stop  context.CancelFunc
	job   *job // may be nil
}

// sidelines does the work of all chains that are set aside.
type sidelines struct {
	env        *slots.Env
	attendance *attendance.Attendance
	spawn      func(chain sequence.ChainID, f func())
	polls      bool // otherwise Reconcile tends the chains, and nothing changes while a job waits

	mu        sync.Mutex
	lines     []*sideline
	owedUntil time.Time
}

func (b *sidelines) add(c *chains.Chain) {
	l := &sideline{chain: c, env: b.env.Beside()}
	l.ctx, l.stop = context.WithCancel(b.env.Ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, l)
	if !b.polls {
		return
	}
	b.spawn(c.ID, func() {
		for b.env.Clock.SleepCtx(l.ctx, limits.PollAside) == nil {
			b.tend(l)
		}
	})
}

func (b *sidelines) remove(c *chains.Chain) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l := b.line(c.ID); l != nil {
		l.stop()
		b.lines = slices.DeleteFunc(b.lines, func(other *sideline) bool { return other == l })
	}
}

// line is nil for a chain that is not set aside. The caller holds mu.
func (b *sidelines) line(id sequence.ChainID) *sideline {
	for _, l := range b.lines {
		if l.chain.ID == id {
			return l
		}
	}
	return nil
}

func (b *sidelines) all() []*sideline {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.lines)
}

func (b *sidelines) any() bool { return len(b.all()) > 0 }

// tend begins the chain's next block when that is due. While a quorum can build on the chain, other leaders do.
func (b *sidelines) tend(l *sideline) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l.job != nil && l.job.viable() {
		return
	}
	l.job = nil
	at, why := l.chain.Readiness(nil)
	if !why.Buildable() || b.env.Clock.Now().Before(time.Unix(int64(at.Head.Time), 0)) {
		return
	}
	if standing := b.attendance.Standing(at.ID); standing.Resting || !standing.LeftOut {
		return
	}
	b.begin(l, common.Hash{}, func(ctx context.Context) (*slots.Candidate, error) { return slots.LeadBeside(ctx, l.env, at) })
}

// begin replaces the chain's job. The caller holds mu.
func (b *sidelines) begin(l *sideline, content common.Hash, work func(ctx context.Context) (*slots.Candidate, error)) {
	before := l.job
	ctx, cancel := context.WithCancel(l.ctx)
	j := &job{own: content == (common.Hash{}), cancel: cancel, done: make(chan struct{}), content: content}
	l.job = j
	b.spawn(l.chain.ID, func() {
		defer close(j.done)
		defer cancel()
		if before != nil {
			before.cancel()
			<-before.done
		}
		made, err := work(ctx)
		if err == nil {
			content = slots.Content(made.Subblock).Hash()
		} else if ctx.Err() == nil {
			b.env.Log.Debug("Block of a chain that is set aside has failed", "chain", l.chain.ID, "own", j.own, "err", err)
			_ = b.env.Clock.SleepCtx(ctx, plan.Poll) // no hot loop
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		j.content = content
		j.made = made
		j.err = err
		j.since = b.env.Clock.Now()
	})
}

// ripe returns the finished job that has waited longest, if it may be offered now. spare: the other chains do not need
// the time. The caller holds mu.
func (b *sidelines) ripe(spare bool) (oldest *sideline) {
	now := b.env.Clock.Now()
	for _, l := range b.lines {
		j := l.job
		if j == nil || j.made == nil {
			continue
		}
		yieldsToOthers := !spare && now.After(b.owedUntil) && now.Sub(j.since) < overdueAfter
		if yieldsToOthers {
			continue
		}
		waitedLongest := oldest == nil || j.since.Before(oldest.job.since)
		if waitedLongest && !j.made.Stale() && !j.made.Omits() {
			oldest = l
		}
	}
	return oldest
}

// offer places the block that is ripe after an agreed subblock; nil if there is none.
func (b *sidelines) offer(ctx context.Context, parent common.Hash, spare bool) *slots.Candidate {
	b.mu.Lock()
	l := b.ripe(spare)
	if l == nil {
		b.mu.Unlock()
		return nil
	}
	j := l.job
	j.offers++
	j.since = b.env.Clock.Now()
	b.owedUntil = time.Time{}
	b.mu.Unlock()

	placed, err := j.made.Offer(ctx, parent)
	if err == nil && j.offers <= limits.MaxOffers {
		return placed
	}
	b.env.Log.Debug("Block of a chain that is set aside is given up", "chain", l.chain.ID, "offers", j.offers, "err", err)
	if err == nil && j.own { // one of its transactions may be the cause
		b.env.Setback(slots.Setback{Cause: slots.Inadmissible, Env: b.env, Subblock: j.made.Subblock})
	}
	b.drop(l, j)
	return nil
}

func (b *sidelines) drop(l *sideline, j *job) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l.job == j {
		l.job = nil
	}
}

// takes says whether a subblock is a whole slot of one chain that is set aside.
func (b *sidelines) takes(sub *sequence.Subblock) bool {
	wholeSlot := sub.Index == 0 && sub.Last()
	if !wholeSlot || len(sub.Openings) != 1 || sub.Decrypted() > 0 {
		return false
	}
	c := b.attendance.Chain(sub.Openings[0].Chain)
	return c != nil && c.Aside()
}

// check has such a subblock run in the background, and waits for the result until a time.
func (b *sidelines) check(ctx context.Context, sub *sequence.Subblock, hash common.Hash, until time.Time) (*slots.Candidate, error) {
	unfinished := fmt.Errorf("%w: chain %s is set aside, and its client has not run the block yet", slots.ErrNotReady, sub.Openings[0].Chain)
	j := b.jobFor(slots.Content(sub))
	if j == nil {
		return nil, unfinished
	}
	if !j.ended() {
		timer := b.env.Clock.NewTimer(max(0, until.Sub(b.env.Clock.Now())))
		defer timer.Stop()
		select {
		case <-j.done:
		case <-timer.Ch():
		case <-ctx.Done():
		}
	}
	if !j.ended() {
		return nil, unfinished
	}
	if j.err != nil {
		return nil, j.err
	}
	return j.made.Accept(ctx, sub, hash)
}

// jobFor returns the job that runs an offered block. That takes the place of an own one, so that all operators come to
// have the same block. It is nil while another offer is run: a leader cannot keep that from ever ending.
func (b *sidelines) jobFor(content *sequence.Subblock) *job {
	hash := content.Hash()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.owedUntil = time.Time{}
	l := b.line(content.Openings[0].Chain)
	if l == nil {
		return nil
	}
	switch j := l.job; {
	case j != nil && j.content == hash && j.viable():
		j.since = b.env.Clock.Now()
		return j
	case j != nil && j.checksOffer():
		return nil
	}
	b.begin(l, hash, func(ctx context.Context) (*slots.Candidate, error) {
		for { // its last block may still be delivered
			if _, why := l.chain.Readiness(nil); !b.polls || why.Cause != chains.CatchingUp && l.chain.LeasedFor() == 0 {
				return slots.Check(ctx, l.env, nil, content, hash)
			}
			if err := b.env.Clock.SleepCtx(ctx, limits.PollAside); err != nil {
				return nil, err
			}
		}
	})
	return l.job
}

// committed ends the jobs on the blocks that an agreed subblock has decided. made says that it was made beside.
func (b *sidelines) committed(sub *sequence.Subblock, made bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.owedUntil = time.Time{}
	if !made && sub.Last() {
		b.owedUntil = b.env.Clock.Now().Add(owedFor)
	}
	for _, r := range sub.Results {
		if l := b.line(r.Chain); l != nil && l.job != nil {
			l.job.cancel()
			l.job = nil
		}
	}
}

// eager says whether this operator's turn is to begin at once, with an offer. The others follow its proposal.
func (b *sidelines) eager() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ripe(false) != nil
}

// spareUntil is when the chains that build together need the rotation again. The leader after a lost round has no draft,
// and needs the time of a fill.
func (s *Sequencer) spareUntil() time.Time {
	next := s.attendance.Next(false)
	if next.Slot == 0 || next.Newest == 0 { // none is due, or none is ready
		return s.clock.Now().Add(plan.Poll)
	}
	due := next.Due
	if s.alone() {
		return due
	}
	return due.Add(s.cfg.SealLead - s.cfg.FillLead)
}

// alone says whether the last subblock needed no votes.
func (s *Sequencer) alone() bool { return !s.view().Voted }

// hasOffer says whether Propose would return a block of a chain that is set aside.
func (s *Sequencer) hasOffer() bool {
	if !s.beside.any() {
		return false
	}
	spare := s.clock.Now().Before(s.spareUntil())
	s.beside.mu.Lock()
	defer s.beside.mu.Unlock()
	return s.beside.ripe(spare) != nil
}

// offer makes a finished block of a chain that is set aside the candidate, if it is its turn. A draft goes on.
func (s *Sequencer) offer(ctx context.Context) *sequence.Subblock {
	t := s.view()
	if t.Open.Slot != nil || !s.beside.any() {
		return nil
	}
	c := s.beside.offer(ctx, t.Agreed, s.clock.Now().Before(s.spareUntil()))
	if c == nil {
		return nil
	}
	s.step(func(t *turn.Turn) turn.Order { return t.Offered(turn.CandidateOf(c)) }).Do(ctx, func() {})
	return c.Subblock
}

// offerDuringDraft lets a solo operator commit blocks of chains that are set aside while the others' subblock waits for its cut.
// It returns nil when the draft is done, or cannot begin.
func (s *Sequencer) offerDuringDraft(ctx context.Context) *sequence.Subblock {
	if sub := s.offer(ctx); sub != nil {
		return sub
	}
	soloWithSidelines := s.beside.any() && s.alone()
	if !soloWithSidelines || !s.reconcilers {
		return nil
	}
	s.step((*turn.Turn).Draft).Begin()
	job := s.step((*turn.Turn).Ask)
	if job.Work != turn.AwaitDraft {
		return nil
	}
	ticker := s.clock.NewTicker(limits.PollAside)
	defer ticker.Stop()
	for {
		select {
		case <-job.Drafted():
			return nil
		case <-ctx.Done():
			return nil
		case <-ticker.Ch():
		}
		if sub := s.offer(ctx); sub != nil {
			return sub
		}
	}
}
