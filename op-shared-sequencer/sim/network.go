package sim

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// network is between the operators.
type network struct {
	loss, twice int         // percent
	slow        int         // percent of messages that take long
	island      map[int]int // the part of a split network that an operator is in
	eclipse     eclipse
}

// eclipse is the worst that can happen while operators are locked: one operator decides and is cut off, and one of the
// others has seen none of the votes.
type eclipse struct {
	who, blind    int
	decides, ends time.Duration // until when votes reach only who, and until when it is cut off
}

// hides says whether a message does not come through.
func (e *eclipse) hides(now time.Duration, from, to int, m any) bool {
	if now >= e.ends {
		return false
	}
	if from == e.who || (to == e.who && now >= e.decides) {
		return true
	}
	v, ok := m.(*vote)
	return ok && now < e.decides && to != e.who && (v.kind == precommit || to == e.blind)
}

// send delivers a message to another operator, unless the network loses it.
func (o *operator) send(to int, m any) {
	s := o.s
	n := &s.net
	if s.rng.Intn(100) < n.loss || s.leaks(to, m) {
		s.count["messages lost"]++
		return
	}
	copies := 1
	if s.rng.Intn(100) < n.twice {
		s.count["messages doubled"]++
		copies = 2
	}
	target := s.ops[to]
	for range copies {
		delay := s.between(2, 40)
		if p, ok := m.(*proposal); ok {
			delay += time.Duration(len(p.value.raw)) * s.plan.sizes.perByte
		}
		if s.rng.Intn(100) < n.slow {
			s.count["messages delayed"]++
			delay += s.between(50, 2000)
		}
		s.schedule(s.now+o.clock.ahead+delay, nil, func() {
			if n.island[o.index] != n.island[to] || n.eclipse.hides(s.now, o.index, to, m) {
				s.count["messages cut off"]++
				return
			}
			if target.up {
				s.schedule(s.now, target, func() { target.receive(m) })
			}
		})
	}
}

func (o *operator) broadcast(m any) {
	for i := range o.s.ops {
		if i != o.index {
			o.send(i, m)
		}
	}
}

func (o *operator) receive(m any) {
	switch m := m.(type) {
	case *sentBundle:
		if _, shared := o.pool.Submissions(m.hash); shared && m.envelope == nil { // of an operator that is still at version 1
			_ = o.pool.Take(sequence.Submission{Bundle: m.bundle})
		} else {
			_ = o.take(m)
		}
	case sequence.Submission:
		_ = o.pool.Take(m)
	case sharing:
		_ = o.lane.TakeShares(m)
	case cancellation:
		_ = o.pool.Cancel(m.bundle, m.signature)
	default:
		o.c.on(m)
	}
}

// split cuts the network in two for a while, or cuts off one operator that has decided.
func (s *sim) split(d time.Duration) {
	n := &s.net
	if s.chance(50) {
		p := s.rng.Perm(len(s.ops))
		n.eclipse = eclipse{who: p[0], blind: p[1], decides: s.now + s.between(300, 1500), ends: s.now + d + 1500*time.Millisecond}
		s.count["eclipses"]++
		s.trace(nil, "operator %d is eclipsed, operator %d blind, for %v", p[0], p[1], d)
		return
	}
	n.island = map[int]int{}
	for i := range s.ops {
		n.island[i] = s.rng.Intn(2)
	}
	s.count["network splits"]++
	s.trace(nil, "network is split: %v", n.island)
	s.schedule(s.now+d, nil, func() {
		n.island = nil
		s.trace(nil, "network is whole")
	})
}
