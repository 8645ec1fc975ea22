package sequencer

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sim/voting"
)

// The default timeouts of rotation/cometbft, and the way between operators that are 25 ms apart.
const (
	proposeTimeout, voteTimeout, shortTimeout = 250 * time.Millisecond, 50 * time.Millisecond, 20 * time.Millisecond
	turnLead, turnMargin                      = 20 * time.Millisecond, 60 * time.Millisecond
	hop, hopPerTx                             = 28 * time.Millisecond, weight * 10 * time.Microsecond
	missesUntilShort                          = 3
)

// seat drives a sequencer as rotation/cometbft does, whose sockets cannot run on a fake clock. Package voting has the rules.
type seat struct {
	self      int
	all       []*seat
	m         rotation.Driven
	forecasts forecast.Machine
	inbox     chan letter
	done      chan struct{}
	ctx       context.Context
	impatient bool         // it gives leaders no slack, as an operator of v0.1.4
	lost      atomic.Int64 // rounds, without the turns that are skipped

	height int
	misses map[int]int // in a row, by seat
	kept   []letter
	due    time.Time
	timer  *time.Timer
	waits  voting.Timeout
	blocks map[voting.ID]*sequence.Subblock
}

type letter struct {
	height int
	m      voting.Message
	sub    *sequence.Subblock // with a voting.Block
}

func (s *seat) Start(ctx context.Context) error {
	s.ctx, s.timer, s.misses = ctx, time.NewTimer(time.Hour), map[int]int{}
	go func() {
		defer close(s.done)
		for pause(ctx, time.Millisecond) == nil && s.agree() {
			s.kept = slices.DeleteFunc(s.kept, func(l letter) bool { return l.height <= s.height })
			s.height++
		}
	}()
	return nil
}

func (s *seat) Stop(context.Context) error { <-s.done; return nil }
func (*seat) Schedule(int) []rotation.Turn { return nil }
func (*seat) Sign(voting.Message) bool     { return true }
func (s *seat) leader(round int) int       { return (s.height + round) % len(s.all) }
func (s *seat) Leads(round int) bool       { return s.leader(round) == s.self }
func (s *seat) skips(round int) bool       { return s.misses[s.leader(round)] >= missesUntilShort }

// expect is participant.MayLead, for this height or the next.
func (s *seat) expect(turn int) {
	if s.skips(turn) && !s.Leads(turn) {
		turn++
	}
	if s.Leads(turn) {
		s.m.Lead(nil)
	} else {
		s.forecasts.Expect(addresses[s.leader(turn)])
	}
}

func (s *seat) timeout(t voting.Timeout) time.Duration {
	longer := func(d time.Duration) time.Duration { return d + time.Duration(t.Round)*d/4 }
	switch {
	case t.Step == voting.StepNewHeight && s.skips(0):
		return time.Until(s.due) - turnLead - shortTimeout - voteTimeout - turnMargin
	case t.Step == voting.StepNewHeight:
		return time.Until(s.due) - turnLead
	case t.Step != voting.StepPropose:
		return longer(voteTimeout)
	case t.Round == 0 && s.skips(0):
		return shortTimeout
	case s.impatient && !s.Leads(t.Round):
		return longer(proposeTimeout)
	}
	return longer(proposeTimeout) + s.forecasts.Slack()
}

func (s *seat) Wait(t voting.Timeout) {
	s.waits = t
	s.timer.Reset(max(s.timeout(t), 0))
}

func (s *seat) Make() voting.ID {
	ctx, cancel := context.WithTimeout(s.ctx, max(s.timeout(s.waits)-turnMargin, shortTimeout))
	defer cancel()
	sub, err := s.m.Propose(ctx, nil)
	if err != nil {
		return voting.ID{1}
	}
	s.blocks[sub.Hash()] = sub
	return sub.Hash()
}

func (s *seat) Judge(_ voting.Proposal, id voting.ID, _ func(int) (voting.ID, bool)) bool {
	if s.blocks[id] == nil || s.m.Verify(s.ctx, rotation.Proposed{Subblock: s.blocks[id], Hash: id}) != nil {
		return false
	}
	s.expect(1)
	return true
}

func (s *seat) toOthers(after time.Duration, deliver func(to *seat)) {
	for _, to := range s.all {
		if to != s {
			time.AfterFunc(after, func() { deliver(to) })
		}
	}
}

func (s *seat) send(m voting.Message) {
	l, after := letter{height: s.height, m: m}, hop
	if b, ok := m.(voting.Block); ok && s.blocks[b.ID] != nil {
		l.sub = s.blocks[b.ID]
		after += hopPerTx * time.Duration(len(l.sub.Transactions(chainA)))
	}
	s.toOthers(after, func(to *seat) { to.inbox <- l })
}

func (s *seat) stream(f forecast.Fragment) {
	s.toOthers(hop, func(to *seat) {
		if to.ctx.Err() == nil {
			to.forecasts.Foresee(addresses[s.self], f)
		}
	})
}

// agree takes part in one height, and says whether it was committed.
func (s *seat) agree() bool {
	s.expect(0)
	s.blocks, s.due = map[voting.ID]*sequence.Subblock{}, s.m.Due(nil)
	v, proposals, whole := voting.New(s.self, len(s.all), s), map[int]voting.Proposal{}, map[voting.ID]bool{}
	v.Begin()
	for taken := 0; s.ctx.Err() == nil; {
		if round, id, ok := v.Decided(); ok {
			return s.commit(round, id)
		}
		own, hasOwn := v.Own()
		proposal, hasProposal := proposals[v.Round]
		switch {
		case hasOwn:
			s.send(own)
			v.Take(own)
		case whole[v.Wants()]:
			v.Take(voting.Block{ID: v.Wants()})
		case hasProposal && !v.Proposed():
			delete(proposals, v.Round)
			v.Take(proposal)
		case taken == len(s.kept):
			s.await(v)
		case s.kept[taken].height != s.height:
			taken++
		default:
			switch m := s.kept[taken].m.(type) {
			case voting.Proposal:
				proposals[m.Round] = m
			case voting.Block:
				whole[m.ID], s.blocks[m.ID] = true, s.kept[taken].sub
			default:
				v.Take(m)
			}
			taken++
		}
	}
	return false
}

func (s *seat) await(v *voting.Voter) {
	select {
	case l := <-s.inbox:
		s.kept = append(s.kept, l)
	case <-s.timer.C:
		more := s.forecasts.Overtime(addresses[s.leader(s.waits.Round)])
		if s.waits.Step == voting.StepPropose && more > 0 {
			s.timer.Reset(more)
		} else {
			v.Take(s.waits)
		}
	case <-s.ctx.Done():
	}
}

func (s *seat) commit(round int, id voting.ID) bool {
	for lost := range round {
		if !s.skips(lost) {
			s.lost.Add(1)
		}
		s.misses[s.leader(lost)]++
	}
	s.misses[s.leader(round)] = 0
	how := rotation.Agreed{Turn: rotation.Turn{Height: uint64(s.height + 1), Leader: addresses[s.leader(round)]}, Round: round}
	return s.m.Commit(s.ctx, rotation.Committed{Proposed: rotation.Proposed{Subblock: s.blocks[id], Hash: id}, How: how, Agreement: []byte{1}}) == nil
}
