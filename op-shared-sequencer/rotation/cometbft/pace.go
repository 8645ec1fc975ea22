package cometbft

import (
	"time"
)

// maxWait is the longest time between two heights, however late the next is due: the clock may be corrected meanwhile.
const maxWait = time.Minute

// pace sets when the next height begins. CometBFT reads TimeoutCommit in the goroutine that has
// called Commit, and counts it from began: the time at which two thirds had voted.
func (a *app) pace(s *state, began time.Time) {
	t := a.cfg.Timeouts
	lead := t.Lead
	if a.skips(s, proposer(s.now)) {
		// The turn of an operator that does not deliver costs two rounds of votes. It begins so
		// early that the second leader is on time.
		lead += t.Short + t.Vote + t.Margin
	}
	a.mayLead(s, s.height+1) // first: a leader may have a subblock that is due at once
	a.comet.Consensus.TimeoutCommit = min(max(0, a.machine.Due(a.quorumReady()).Add(-lead).Sub(began)), maxWait)
}

// enterStep sets how long a step of a round may take. CometBFT reads the timeout next, in the same
// goroutine.
func (a *app) enterStep(step string, height int64, round int32) {
	s, t, k := a.current(), a.cfg.Timeouts, a.comet.Consensus
	if uint64(height) != s.height+1 {
		return
	}
	vals := s.now
	if round > 0 {
		vals = vals.CopyIncrementProposerPriority(round)
	}
	leader := proposer(vals)
	gone := a.gone(s, leader)
	switch step {
	case stepPropose:
		wait := extended(t.Propose, round)
		switch {
		case gone:
			wait = t.Gone
		case s.turns[leader].Short && round == 0:
			wait = t.Short
		}
		k.TimeoutPropose, k.TimeoutProposeDelta = wait, 0
	case stepPrecommit:
		k.TimeoutPrecommit, k.TimeoutPrecommitDelta = extended(t.Vote, round), 0
		if gone {
			k.TimeoutPrecommit = t.Gone
		}
	case stepPrevote:
		k.TimeoutPrevote, k.TimeoutPrevoteDelta = extended(t.Vote, round), 0
	}
}

// extended returns a timeout for a later round. Each round is longer than the one before, so a set
// that is slow for a while comes to an agreement. The growth ends after 40 rounds: when leaders have
// nothing to propose for minutes, thousands of rounds go by, and the set must go on at once afterwards.
func extended(timeout time.Duration, round int32) time.Duration {
	return timeout + time.Duration(min(max(round, 0), 40))*timeout/4
}

// gone says whether a leader's connection to this node has ended.
func (a *app) gone(s *state, leader voter) bool {
	return leader != a.self && a.presence.gone(s.operator(leader))
}

// skips says whether the others wait less than usual for a leader: it is gone, or has not delivered
// for a while.
func (a *app) skips(s *state, leader voter) bool {
	return s.turns[leader].Short || a.gone(s, leader)
}

// mayLead has the machine begin to build the subblock of a coming height, if this operator will
// probably lead it: it is the first leader that is not skipped.
func (a *app) mayLead(s *state, height uint64) {
	if a.signer == nil || a.guard.held.Load() {
		return
	}
	vals := s.voters(height).Copy()
	for range vals.Size() {
		switch v := proposer(vals); {
		case v == a.self:
			a.machine.Lead(a.quorumReady())
			return
		case !a.skips(s, v):
			return
		}
		vals.IncrementProposerPriority(1)
	}
}

// nextLeader returns who will probably lead a coming height, as far as this node knows.
func (a *app) nextLeader(s *state, height uint64) voter {
	vals := s.voters(height).Copy()
	for range 2 * vals.Size() {
		if v := proposer(vals); !a.skips(s, v) {
			return v
		}
		vals.IncrementProposerPriority(1)
	}
	leader, _ := s.leader(height) // all are skipped
	return leader
}
