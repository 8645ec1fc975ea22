package overload

import (
	"context"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

const (
	// lookEvery is how often the signals are read while a lane is crowded. A slot gets the seats that much later.
	lookEvery = 20 * time.Millisecond
	// probeTime is how long a probe waits for its answer.
	probeTime = 3 * time.Second
	// farthest is the longest round trip that is put down to the network.
	farthest = 10 * time.Millisecond
)

// Chain is how one is doing at a moment.
type Chain struct {
	Name string
	// Late says that its next block is overdue.
	Late bool
	// Working says that a slot waits for its engine.
	Working bool
	// Apart says that the other chains go on without it. Their users then do too.
	Apart bool
}

// Sequencer is what the budgets follow.
type Sequencer struct {
	// Chains must not wait.
	Chains func() []Chain
	// Probe asks a chain's engine for something that needs no work, by the way that slots take.
	Probe func(ctx context.Context, chain string) error
}

// Run has the budgets follow a sequencer until ctx ends. It rests while no lane is crowded.
func (g *Gate) Run(ctx context.Context, s Sequencer) {
	probes := map[string]*probe{}
	for name := range g.lanes {
		if name != Common {
			probes[name] = &probe{nearest: farthest}
		}
	}
	for {
		select {
		case <-g.crowding:
		case <-ctx.Done():
			return
		}
		for crowded := true; crowded && g.clock.SleepCtx(ctx, lookEvery) == nil; {
			delays := map[string]time.Duration{}
			for name, p := range probes {
				if delay, known := g.delayOf(ctx, p, func(ctx context.Context) error { return s.Probe(ctx, name) }); known {
					delays[name] = delay
				}
			}
			crowded = g.follow(s.Chains(), delays)
		}
	}
}

// wakeFor needs the lock.
func (g *Gate) wakeFor(l *lane) {
	if l.crowded() {
		select {
		case g.crowding <- struct{}{}:
		default:
		}
	}
}

func (g *Gate) follow(chains []Chain, delays map[string]time.Duration) (crowded bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.delays = delays
	now := g.clock.Now()
	for name, l := range g.lanes {
		if l.crowded() {
			l.follow(now, signalsOf(name, chains, delays))
			g.observer.Budget(name, l.budget.seats)
			crowded = true
		}
	}
	return crowded
}

// signalsOf takes the delays of the engines that answer.
func signalsOf(lane string, chains []Chain, delays map[string]time.Duration) (s signals) {
	together := slices.DeleteFunc(slices.Clone(chains), func(c Chain) bool { return c.Apart && c.Name != lane })
	s.delay = delays[lane]
	if lane == Common {
		s.delay = shortest(together, delays)
	}
	for _, c := range together {
		s.late = s.late || c.Late
		slowAlone := delays[c.Name] > limits.Allowance && s.delay <= tolerated // then it does not wait for this lane's users
		if c.Working && !slowAlone {
			s.working++
		}
	}
	return s
}

// shortest is the delay of this process or its machine. It is the common lane's, whose calls go on in other lanes before they make
// work for an engine (Reach).
func shortest(chains []Chain, delays map[string]time.Duration) time.Duration {
	var known []time.Duration
	for _, c := range chains {
		if delay, answers := delays[c.Name]; answers {
			known = append(known, delay)
		}
	}
	if len(known) == 0 {
		return 0
	}
	return slices.Min(known)
}

// probe measures the delay at one engine, with one call at a time.
type probe struct {
	began   time.Time
	answer  chan answer // nil: no call is under way
	failed  bool
	last    time.Duration
	nearest time.Duration // the quickest answer so far, which is the network's part
}

type answer struct {
	took time.Duration
	err  error
}

// delayOf is false while the engine fails. Fewer requests would not mend that.
func (g *Gate) delayOf(ctx context.Context, p *probe, call func(context.Context) error) (delay time.Duration, known bool) {
	select {
	case a := <-p.answer:
		p.answer, p.failed, p.last = nil, a.err != nil, a.took
		if a.err == nil {
			p.nearest = min(p.nearest, a.took)
		}
	default:
	}
	took := p.last
	switch age := g.clock.Since(p.began); {
	case p.answer != nil:
		took = max(took, age-lookEvery) // its goroutine may not have been run yet
	case age >= stepEvery:
		began, answered := g.clock.Now(), make(chan answer, 1)
		p.began, p.answer = began, answered
		go func() {
			ctx, cancel := context.WithTimeout(ctx, probeTime)
			defer cancel()
			err := call(ctx)
			answered <- answer{g.clock.Since(began), err}
		}()
	}
	return max(0, took-p.nearest), !p.failed
}
