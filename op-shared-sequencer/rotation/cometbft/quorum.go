package cometbft

import (
	"context"
	"sync/atomic"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
)

// Without the votes of more than two thirds of the power a round does not end. CometBFT has no timeout
// for that, and reports nothing. This file reads CometBFT's round, and reports who is missing. The
// agreement does not depend on it.

const (
	// quorumPatience is how long a round may lack votes before the quorum counts as lost. Votes
	// come within milliseconds.
	quorumPatience = 3 * time.Second
	// readRoundEvery is how often the round is read.
	readRoundEvery = 500 * time.Millisecond
	// recentHeights is how many heights ago the newest known vote of an operator that takes part may
	// be. Late votes are not in a block.
	recentHeights = 5
)

// Quorum says who takes part in the agreement, as far as this node knows. In a partition it is true of
// the node's own side.
type Quorum struct {
	// Lost says that the present round lacks votes, and that they do not come.
	Lost bool
	// Voting is the power that takes part, of all Power. More than two thirds are needed.
	Voting, Power uint64
	// Missing lists who does not take part, also while the others go on. Ascending by voter.
	Missing []Missing
	// Round is how many turns at the present height have ended without an agreement.
	Round uint64
	// AgreedAt is when the newest height was agreed on. Zero at genesis.
	AgreedAt time.Time
}

// Missing is an operator that does not take part.
type Missing struct {
	Operator common.Address
	Name     string
	Power    uint64
	// Since is when its last sign of life came. Zero: none ever came.
	Since time.Time
	// Connected says that one of its nodes is connected to this one, and yet it does not vote.
	Connected bool
}

// step is a place in CometBFT's sequence of heights, rounds and steps.
type step struct {
	height int64
	round  int32
	step   cstypes.RoundStepType
}

// reading is the step of a round when it was read.
type reading struct {
	step
	first, last time.Time             // when the round was found at this step
	voted       map[agreed.Voter]bool // whose votes are here; nil: the step does not wait for votes
}

// stalled says whether the step has waited too long for votes. The time ends with the last reading and
// not now: the consensus may have been busy since then.
func (r *reading) stalled(height uint64) bool {
	return r != nil && r.voted != nil && uint64(r.height) == height+1 && r.last.Sub(r.first) >= quorumPatience
}

// rounds keeps the newest reading.
type rounds struct {
	clock      clock.Clock
	newest     atomic.Pointer[reading]
	progressed atomic.Int64 // when the node started, or last committed a height: Unix nanoseconds
}

// progress records that a height was committed, or that the node has started.
func (r *rounds) progress() { r.progressed.Store(r.clock.Now().UnixNano()) }

// idle returns how long ago the last progress was.
func (r *rounds) idle() time.Duration { return r.clock.Now().Sub(time.Unix(0, r.progressed.Load())) }

// record keeps a new reading.
func (r *rounds) record(rs *cstypes.RoundState) {
	now := r.clock.Now()
	next := &reading{step: step{rs.Height, rs.Round, rs.Step}, first: now, last: now}
	if before := r.newest.Load(); before != nil && before.step == next.step {
		next.first = before.first
	}
	if votes := awaited(rs); votes != nil {
		next.voted = map[agreed.Voter]bool{}
		here := votes.BitArray()
		for i, v := range rs.Validators.Validators {
			next.voted[agreed.Voter(v.Address)] = here.GetIndex(i)
		}
	}
	r.newest.Store(next)
}

// awaited returns the votes of a step that lacks some of them to go on, nil if it does not.
func awaited(rs *cstypes.RoundState) *types.VoteSet {
	var votes *types.VoteSet
	switch rs.Step {
	case cstypes.RoundStepPrevote:
		votes = rs.Votes.Prevotes(rs.Round)
	case cstypes.RoundStepPrecommit:
		votes = rs.Votes.Precommits(rs.Round)
	}
	if votes == nil || votes.HasTwoThirdsAny() {
		return nil
	}
	return votes
}

// readRounds reads the round again and again until ctx ends. It has a goroutine of its own, because
// the consensus holds its lock while the machine works.
func (r *Rotation) readRounds(ctx context.Context) {
	ticker := r.cfg.Clock.NewTicker(readRoundEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.Ch():
			if r.phase() == voting {
				rs := r.app.consensus.Load().GetRoundState()
				r.app.rounds.record(rs)
				r.app.witness.TellVotes(rs)
				if vote := r.app.keys.Missed(rs.Height, rs.Round); vote != nil {
					_, _ = r.app.consensus.Load().AddVote(vote, "") // it only queues the vote
				}
			}
		}
	}
}

// quorum returns who takes part.
func (r *Rotation) quorum(s *agreed.State, now phase) Quorum {
	a := r.app
	q := Quorum{AgreedAt: a.tallies.agreedAt()}
	read := a.rounds.newest.Load()
	if read != nil && uint64(read.height) == s.Height+1 {
		q.Round = uint64(read.round)
	}
	// A node that syncs receives no votes. If it makes no progress either, it knows only who is
	// connected.
	stalled, cutOff := now == voting && read.stalled(s.Height), now == syncing && a.rounds.idle() >= quorumPatience
	for _, val := range s.Now.Validators {
		v := agreed.Voter(val.Address)
		operator, t := s.Operator(v), a.tallies.get(v)
		connected := v == a.keys.Self || a.presence.Reachable(operator)
		m := Missing{Operator: operator, Name: s.Name(v), Power: uint64(val.VotingPower), Since: t.At, Connected: connected}
		var here bool
		switch {
		case stalled:
			here = read.voted[v]
			// An operator that has voted sends nothing more: only the end of its connection shows that
			// it is gone.
			if at, lost := a.presence.LastSign(operator); here && lost && v != a.keys.Self {
				here, m.Since = false, at
			}
		case cutOff:
			here = connected
		default:
			here = t.Last+recentHeights >= s.Height || (t.Last == 0 && t.Heights <= recentHeights)
		}
		q.Power += m.Power
		if here {
			q.Voting += m.Power
		} else {
			q.Missing = append(q.Missing, m)
		}
	}
	q.Lost = (stalled || cutOff) && 3*q.Voting <= 2*q.Power
	return q
}
