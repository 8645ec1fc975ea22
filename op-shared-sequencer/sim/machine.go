package sim

import (
	"context"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/worker"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/turns"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// machine is an operator's sequencer, on its simulated clock and with the plan's limits.
type machine struct {
	rotation.Driven
	forecast.Machine
	turns.Paced
	stepped
	o *operator
}

// stepped is a sequencer whose background work the simulation runs.
type stepped interface {
	RunOn(worker.Host)
	Tick() (rest time.Duration)
}

func newMachine(o *operator) machine {
	driven := rotation.Adapt(o.seq)
	return machine{driven, driven.(forecast.Machine), driven.(turns.Paced), driven.(stepped), o}
}

// within is context.WithTimeout for a call that takes no simulated time.
func (o *operator) within(ctx context.Context, left time.Duration) (context.Context, context.CancelFunc) {
	if left > 0 {
		return context.WithCancel(ctx)
	}
	o.s.count["checks after the deadline"]++
	return context.WithTimeout(ctx, 0)
}

// Lead begins the draft, now or with the tick at which its slot can begin.
func (m machine) Lead(ready []sequence.ChainID) {
	o := m.o
	// A node does not always come to its draft in time. But it knows that it leads, which the tries of chains depend on.
	if !o.s.chance(70) && o.s.plan.discord.until == 0 {
		return
	}
	m.drafting(func() { m.Driven.Lead(ready) })
	m.tick() // a node wakes its timer
}

// tick lets the sequencer do what is due, now and whenever it asks to.
func (m machine) tick() {
	o := m.o
	o.ticks++
	var rest time.Duration
	m.drafting(func() { rest = m.Tick() })
	this := o.ticks
	o.beside(rest, func() {
		if o.ticks == this {
			m.tick()
		}
	})
}

// drafting makes a call that may begin a draft. That is built at once, and the operator notes when it would be ready.
func (m machine) drafting(call func()) {
	o := m.o
	before := o.clock.ahead
	m.timed(call)
	if o.clock.ahead > before {
		o.drafted = o.s.now + o.clock.ahead
	}
	o.clock.ahead = before
}

func (m machine) Propose(ctx context.Context, ready []sequence.ChainID) (sub *sequence.Subblock, err error) {
	m.timed(func() { sub, err = m.Driven.Propose(ctx, ready) })
	if err == nil {
		m.o.clock.ahead = max(m.o.clock.ahead, m.o.drafted-m.o.s.now)
	}
	return sub, err
}

func (m machine) Verify(ctx context.Context, p rotation.Proposed) (err error) {
	m.timed(func() { err = m.Driven.Verify(ctx, p) })
	return err
}

func (m machine) Hear(reports []lineup.Report) { m.Driven.(lineup.Listener).Hear(reports) }

func (m machine) Ended(r lineup.Round) (excused bool) {
	if m.o.s.without.isolation {
		r.Lost = nil
	}
	return m.Driven.(lineup.Listener).Ended(r)
}

// Follow scales the limits down, further than a set could agree on.
func (m machine) Follow(t rotation.Terms) error {
	if t.Params != nil {
		p, limits := *t.Params, m.o.s.plan.sizes.limits
		p.SubblockBytes, p.SubblockItems, p.SlotBytes = uint64(limits.Subblock.Bytes), uint64(limits.Subblock.Items), uint64(limits.SlotBytes)
		t.Params = &p
		m.o.pool.SetProtocol(p.Version)
		if m.o.s.plan.amendment.after > 0 {
			m.o.s.count["amendments followed"]++
		}
	}
	if err := m.Driven.Follow(t); err != nil {
		m.o.s.fail("operator %d: %v", m.o.index, err)
	}
	return nil
}
