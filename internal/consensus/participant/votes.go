package participant

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/readiness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Extension returns what this operator's precommit carries, but for its signature of the statement.
func (p *Participant) Extension() agreed.Extension {
	e := agreed.Extension{Ready: p.cfg.Machine.Ready()}
	e.Wanted, e.Lane = p.cfg.Lane.Vote()
	return e
}

// Vote is a precommit for the newest committed block.
type Vote struct {
	From agreed.Voter
	agreed.Extension
}

// Hear takes in votes. They may come again.
func (p *Participant) Hear(votes ...Vote) {
	s := p.State()
	for _, v := range votes {
		p.readiness.Heard(v.From, s.Height, v.Ready)
		p.cfg.Lane.Heard(s.Operator(v.From), v.Wanted, v.Lane)
	}
	voters := make([]readiness.Voter[agreed.Voter], s.Now.Size())
	for i, v := range s.Now.Validators {
		id := agreed.Voter(v.Address)
		voters[i] = readiness.Voter[agreed.Voter]{ID: id, Power: v.VotingPower, Gone: p.Gone(id)}
	}
	p.ready.Store(new(p.readiness.Quorum(s.Height, voters)))
}

// Ready returns the chains that a quorum is ready for, by each operator's newest vote. nil: that is not known.
func (p *Participant) Ready() []sequence.ChainID { return *p.ready.Load() }

// Due is when the next subblock is to be proposed.
func (p *Participant) Due() time.Time { return p.cfg.Machine.Due(p.Ready()) }

// Gone says whether another voter's process has ended.
func (p *Participant) Gone(v agreed.Voter) bool {
	return v != p.cfg.Self && p.cfg.Gone(p.State().Operator(v))
}

// Skips says whether the others wait less than usual for a leader: it is gone, or has not delivered for a while.
func (p *Participant) Skips(leader agreed.Voter) bool {
	return p.State().Turns[leader].Short || p.Gone(leader)
}

// MayLead has the machine begin to build the subblock of a coming height, if this operator will probably lead it.
func (p *Participant) MayLead(height uint64) {
	self := p.cfg.Self
	if p.State().Leader(height, func(v agreed.Voter) bool { return v != self && p.Skips(v) }) == self {
		p.cfg.Machine.Lead(p.Ready())
	}
}
