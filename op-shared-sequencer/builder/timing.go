package builder

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
)

// fairShare is how much time a bundle must get. One that runs out of less time is not to blame. The bundles before the fills have
// it together, even if that makes the subblock late: short subblocks would otherwise interrupt the same bundle again and again.
const fairShare = 150 * time.Millisecond

// timing is what a subblock's bundles get beyond its Times.
type timing struct {
	*draft
	lastRelays   time.Duration // that the subblock before has spent on them
	leastUntil   time.Time     // bundles begin until then, however late the slot is
	overtime     time.Time     // the end of their fairShare
	lastBegin    time.Time     // of a bundle in overtime
	firstPass    bool          // over the waiting bundles
	tookOvertime bool
}

func (t *timing) beforeFills() bool { return t.order.FillBegan.IsZero() }

// beginPass begins one over the waiting bundles, of which some have been tried. When the slot is late, bundles still begin for
// half as long as a fill gets: with only one in each subblock, a few a second would make all others queue.
func (t *timing) beginPass(start time.Time, tried int) {
	if tried == 0 || t.leastUntil.IsZero() {
		t.leastUntil = start.Add(t.Times.MinFill / 2)
	}
	t.firstPass = t.overtime.IsZero()
	if t.firstPass {
		t.lastBegin, t.overtime = start.Add(fairShare/2), start.Add(fairShare)
	}
}

// waited gives back time in which no bundle could run, because a client was reading its mempool.
func (t *timing) waited(d time.Duration) {
	t.leastUntil, t.lastBegin, t.overtime = t.leastUntil.Add(d), t.lastBegin.Add(d), t.overtime.Add(d)
}

// mayBegin says whether another bundle may, without overtime.
func (t *timing) mayBegin(until time.Time) bool {
	now := t.Clock.Now()
	return now.Before(until) || now.Before(t.leastUntil)
}

// inOvertime says whether bundles may take it, up to a moment.
func (t *timing) inOvertime(until time.Time) bool {
	rest := t.Times.MinFill*3/2 + min(t.lastRelays, t.Times.MinFill) // the calls around a fill take time too
	return t.beforeFills() && !t.Clock.Now().After(until) && (t.Pressed == nil || !t.Pressed(rest))
}

// turn is the time of one attempt.
type turn struct {
	began   time.Time
	share   time.Duration // without overtime
	first   bool          // of the subblock
	extends bool          // into overtime
}

// beginTurn gives the nth bundle its time. One that has taken overtime in vain gets more only as the first in line.
func (t *timing) beginTurn(nth int, earlier outcome.Cause, until time.Time) turn {
	now := t.Clock.Now()
	u := turn{began: now, share: max(until.Sub(now), t.Times.MinFill), first: t.firstPass && nth == 1}
	if nth > 1 && !t.mayBegin(until) && t.beforeFills() {
		u.share = 0
	}
	if u.first { // an auction has taken some time
		t.overtime = now.Add(t.shareOfFirst(now))
	}
	u.extends = u.first || earlier != outcome.NoTime
	return u
}

// shareOfFirst is the time of the bundle that is first in line. Clients that make slots late answer every call slowly, and would
// let no bundle finish in a fairShare.
func (t *timing) shareOfFirst(now time.Time) time.Duration {
	if overdue := now.After(time.Unix(int64(t.Slot), 0)); overdue {
		return max(fairShare, t.Times.Patience/2)
	}
	return fairShare
}

func (t *timing) isOver(u turn) bool {
	return t.Clock.Now().After(u.began.Add(u.share)) && (!u.extends || !t.inOvertime(t.overtime))
}

// had is what a turn has had so far.
func (t *timing) had(u turn, until time.Time) outcome.Time {
	return outcome.Time{
		OnlyOvertime: u.share == 0,
		AfterOthers:  len(t.order.Steps) > 0,
		AllOvertime:  u.first && t.Clock.Now().After(t.overtime),
		BeganLate:    !u.began.Before(until),
	}
}

// endTurn says whether it has taken overtime.
func (t *timing) endTurn(u turn, ended time.Time) bool {
	due := u.began.Add(u.share)
	took := t.beforeFills() && ended.After(due) && t.overtime.After(due)
	t.tookOvertime = t.tookOvertime || took
	return took
}

func laterOf(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
