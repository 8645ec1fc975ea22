package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A slow client takes time in two ways. What the sequencer asks of it in the background runs that much later, so a ping is seen to
// wait. And its calls for a slot are added up, and keep the operator busy afterwards: the chains of a slot are worked on in
// parallel, so the clock cannot move meanwhile. The sequencer itself decides whether to set the chain aside.

// callsForABlock are those that a chain needs which is set aside.
const callsForABlock = 5

// beside is after for what has a goroutine of its own in a node: it does not wait for a call of the core, and delays none.
func (o *operator) beside(d time.Duration, f func()) {
	life := o.life
	o.s.schedule(o.s.now+o.clock.ahead+d, nil, func() {
		if o.life != life {
			return
		}
		o.do(func() {
			f()
			o.clock.ahead = 0
		})
	})
}

// callTime is how long a chain's client takes for a call at this moment.
func (o *operator) callTime(id sequence.ChainID) time.Duration {
	if o.settings.chains[id] != slowClient || !o.s.discordant() || o.s.now < o.s.plan.discord.slowFrom {
		return 0
	}
	return o.s.plan.discord.slowBlock / callsForABlock
}

// host is an operator's worker.Host.
type host struct{ o *operator }

func (h host) Request(id sequence.ChainID, f func()) { h.after(h.o.callTime(id), f) }

func (h host) Block(id sequence.ChainID, f func()) {
	h.o.s.count["blocks run in the background"]++
	h.after(callsForABlock*h.o.callTime(id), f)
}

func (h host) after(d time.Duration, f func()) {
	if d == 0 {
		f()
		return
	}
	h.o.beside(d, f)
}

type deadlineKey struct{}

// Within leaves it to a slow client's calls to fail at the deadline. No other call takes time.
func (h host) Within(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithCancel(context.WithValue(ctx, deadlineKey{}, h.o.clock.Now().Add(d)))
}

// setHook gives an engine a fault, or none. A slow client stays slow.
func (o *operator) setHook(id sequence.ChainID, fault enginefake.Hook) {
	if o.settings.chains[id] != slowClient {
		o.engines[id].SetHook(fault)
		return
	}
	o.engines[id].SetHook(func(ctx context.Context, call string) error {
		if call == "open" && o.s.discordant() && o.s.now < o.s.plan.discord.slowFrom {
			return fmt.Errorf("%w: a fault", engine.ErrUnavailable)
		}
		if err := o.waitForCall(ctx, id); err != nil || fault == nil {
			return err
		}
		return fault(ctx, call)
	})
}

// waitForCall counts the time of a call that a slot waits for.
func (o *operator) waitForCall(ctx context.Context, id sequence.ChainID) error {
	if o.waited == nil || o.callTime(id) == 0 {
		return nil
	}
	deadline, bounded := ctx.Value(deadlineKey{}).(time.Time)
	if left := deadline.Sub(o.clock.Now()); bounded && *o.waited+o.callTime(id) > left {
		*o.waited = max(*o.waited, left)
		return fmt.Errorf("%w: %w", engine.ErrUnavailable, context.DeadlineExceeded)
	}
	*o.waited += o.callTime(id)
	return nil
}

// timed makes a call of the core, and then lets the time go by that its slow client has taken. The round's deadline limits that.
func (m machine) timed(call func()) {
	o, waited := m.o, time.Duration(0)
	o.waited = &waited
	defer func() { o.waited = nil }()
	call()
	o.clock.ahead += min(waited, m.Pace().Round(proposeTimeout, 0))
}

// checkSlowChain: a chain goes on, however slow its clients are, if they are a quorum with the sound ones.
func (s *sim) checkSlowChain(id sequence.ChainID) {
	slow := func(o *operator) bool { return o.settings.chains[id] == slowClient }
	builds := func(o *operator) bool { return o.lies == nil && (slow(o) || o.settings.chains[id] == usual) }
	if !s.isQuorum(s.first, builds) || id == s.plan.discord.batcherAway {
		return
	}
	s.count["slow chains that had to go on"]++
	const patience = 20 * time.Second
	before := s.lag(id)
	s.schedule(s.now+patience, nil, func() {
		if s.lag(id) >= before+patience {
			s.fail("chain %s has slow clients, and has had no block for %v; %s", id, patience, s.state())
		}
	})
}
