package turn

import "github.com/ethereum/go-ethereum/common"

// These steps begin and end the work ahead. They may come at any time.

// Lead says that this operator will propose the subblock after the newest one that was run.
func (t *Turn) Lead() Order {
	if t.Candidate == nil {
		t.Leads = true
	}
	return t.Draft()
}

// Draft begins a draft, unless there is one, or the subblock before has to be agreed on first.
func (t *Turn) Draft() Order {
	base, ok := t.tip()
	if !ok || t.Phase == Drafting || t.Phase == Waiting {
		return Order{}
	}
	return t.begin(Drafting, base)
}

// Resume says that a slot can begin now.
func (t *Turn) Resume() Order {
	if t.Phase != Waiting || t.Candidate != nil {
		return Order{}
	}
	return t.begin(Drafting, t.Agreed)
}

// Expect says that another operator will propose the subblock after the newest one that was run.
func (t *Turn) Expect(leader common.Address) {
	base, ok := t.tip()
	if !ok {
		return
	}
	spent := t.forecast.spent && base == t.forecast.base
	t.forecast = forecast{leader: leader, base: base, spent: spent}
}

// Streamed says that a forecast may have grown. exists says whether the Expected one has begun.
func (t *Turn) Streamed(exists bool) Order {
	if t.Phase == Following {
		return Order{Work: FollowOn, Start: t.startAt(t.ahead.base)}
	}
	leads := t.Phase == Drafting || t.Phase == Waiting || t.postponed.phase == Drafting
	if !exists || leads || t.forecast.spent {
		return Order{}
	}
	if base, ok := t.tip(); !ok || base != t.forecast.base {
		return Order{}
	}
	t.forecast.spent = true
	return t.begin(Following, t.forecast.base)
}

// begin enters Drafting or Following. During a call it only notes that.
func (t *Turn) begin(phase Phase, base common.Hash) Order {
	if t.stopped {
		return Order{}
	}
	if t.Phase.answersCall() {
		t.postponed = ahead{phase: phase, base: base}
		return Order{}
	}
	t.jobs++
	t.Phase = phase
	t.ahead = ahead{phase: phase, base: base, job: t.jobs}
	if phase == Following {
		return Order{Work: Follow, Job: t.jobs, Start: t.startAt(base), Leader: t.forecast.leader}
	}
	return Order{Work: Draft, Job: t.jobs, Start: t.startAt(base)}
}

// Failed says that a Draft or a Follow has ended, and has left nothing to take back. tooEarly: no slot could begin yet.
func (t *Turn) Failed(job uint64, tooEarly bool) {
	switch {
	case !t.isAt(job):
	case t.Phase == Following:
		t.Phase = Idle
	case tooEarly:
		t.Phase = Waiting
	default:
		t.Phase = DraftFailed
	}
}

// isAt says whether a job is still the work ahead.
func (t *Turn) isAt(job uint64) bool { return t.Phase.worksAhead() && t.ahead.job == job }

// Clear ends the work ahead, as when the rules change.
func (t *Turn) Clear() Order {
	t.postponed = ahead{}
	if t.Phase.worksAhead() {
		t.Phase = Idle
	}
	return Order{Work: Answer}
}

// Stop is Clear, and no work ahead begins afterwards.
func (t *Turn) Stop() Order {
	t.stopped = true
	return t.Clear()
}
