package participant

import (
	"maps"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
)

// Foresee takes a fragment of an operator's forecast.
func (p *Participant) Foresee(from common.Address, f forecast.Fragment) {
	if p.forecasts != nil {
		p.forecasts.Foresee(from, f)
	}
}

// Slack is what the timeout for a proposal grows by, at the leader and at its voters.
func (p *Participant) Slack() time.Duration {
	if p.forecasts == nil {
		return 0
	}
	return p.forecasts.Slack()
}

// heightRound names a round of a height.
type heightRound struct {
	height uint64
	round  int32
}

// Overtime is called when the wait for a round's proposal ends. If the result is positive, the caller waits so much longer, and
// asks again. It must not overlap with Judge.
func (p *Participant) Overtime(round int32) time.Duration {
	s := p.State()
	leader, now := s.LeaderOf(round), heightRound{s.Height + 1, round}
	barred := p.inOvertime != now && s.Height < p.noOvertimeBefore[leader]
	if p.forecasts == nil || barred {
		return 0
	}
	more := p.forecasts.Overtime(s.Operator(leader))
	if more > 0 {
		p.inOvertime = now
		p.noOvertimeBefore[leader] = s.Height + overtimePause // unless its proposal is agreed on
	}
	return more
}

// overtimePause is for how many heights a leader gets no overtime after it has had some in vain. Otherwise it could stall the
// set in each turn, with transactions that it never pays for.
const overtimePause = 100

// endOvertime is called for an agreed block, before the state advances.
func (p *Participant) endOvertime(d *Decided) {
	height := p.State().Height + 1
	if p.inOvertime == (heightRound{height, d.Round}) {
		delete(p.noOvertimeBefore, d.Creator)
	}
	maps.DeleteFunc(p.noOvertimeBefore, func(_ agreed.Voter, until uint64) bool { return until <= height })
}

// checkOvertime refuses a proposal that has used the time for sealing to choose other transactions. Without the forecast,
// this operator would have voted for no block already.
func (p *Participant) checkOvertime(b *agreed.Block, round int32) *agreed.Rejection {
	if p.inOvertime != (heightRound{p.State().Height + 1, round}) || p.forecasts.Foretold(b.Signed.Subblock) {
		return nil
	}
	return agreed.Reject(agreed.RejectVerify, "it comes after the timeout, and differs from its leader's forecast")
}
