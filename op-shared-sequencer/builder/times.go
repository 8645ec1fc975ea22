package builder

import "time"

// Times says when the parts of a slot are built.
type Times struct {
	Fill time.Time     // when the fills begin; bundles run before and after them
	Cut  time.Time     // the end: nothing is added any more
	Rest time.Duration // what the fills leave of the time until the cut, for relays and bundles
	// MinFill is the least time that a fill gets, also when the slot is late.
	MinFill time.Duration
	// Ahead is how much earlier the fills begin and the subblock ends, unless there is work for that time.
	Ahead time.Duration
}

// fairShare is how much time a bundle must get. One that runs out of less time is not to blame. The bundles before the fills have
// it together, even if that makes the subblock late: short subblocks would otherwise interrupt the same bundle again and again.
const fairShare = 150 * time.Millisecond

// timing is what a subblock's bundles get beyond its Times.
type timing struct {
	leastUntil   time.Time // bundles begin until then, however late the slot is
	overtime     time.Time // the end of their fairShare
	lastBegin    time.Time // of a bundle in overtime
	firstPass    bool      // over the waiting bundles
	tookOvertime bool
}

func (r *run) beforeFills() bool { return r.order.FillBegan.IsZero() }

// mayBegin says whether another bundle may, without overtime.
func (r *run) mayBegin(until time.Time) bool {
	now := r.Clock.Now()
	return now.Before(until) || now.Before(r.leastUntil)
}

// inOvertime says whether bundles may take it, up to a moment.
func (r *run) inOvertime(until time.Time) bool {
	rest := r.Times.MinFill*3/2 + min(r.lastRelays, r.Times.MinFill) // the calls around a fill take time too
	return r.beforeFills() && !r.Clock.Now().After(until) && (r.Pressed == nil || !r.Pressed(rest))
}

// turn is the time of one attempt.
type turn struct {
	began   time.Time
	share   time.Duration // without overtime
	first   bool          // of the subblock
	extends bool          // into overtime
}

// beginTurn gives a bundle its time. It has a bill if an earlier attempt has left one.
func (r *run) beginTurn(earlier *bill, until time.Time) turn {
	now := r.Clock.Now()
	t := turn{began: now, share: max(until.Sub(now), r.Times.MinFill), first: r.firstPass && len(r.tried) == 1}
	if len(r.tried) > 1 && !r.mayBegin(until) && r.beforeFills() {
		t.share = 0
	}
	if t.first { // an auction has taken some time
		r.overtime = now.Add(fairShare)
	}
	t.extends = t.first || earlier == nil || !earlier.long
	return t
}

func (r *run) isOver(t turn) bool {
	return r.Clock.Now().After(t.began.Add(t.share)) && (!t.extends || !r.inOvertime(r.overtime))
}

// endTurn says whether it has taken overtime.
func (r *run) endTurn(t turn, ended time.Time) bool {
	due := t.began.Add(t.share)
	took := r.beforeFills() && ended.After(due) && r.overtime.After(due)
	r.tookOvertime = r.tookOvertime || took
	return took
}
