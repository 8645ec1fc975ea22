package overload

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// Common is the lane of what concerns no single chain.
const Common = "sharedseq"

// quantum is how long a request keeps its seat for further calls, before it queues again.
const quantum = 50 * time.Millisecond

// ErrBusy is the gate's refusal.
var ErrBusy = Refusal("this node is overloaded, and has not run the request: send it again in a second, or use another node")

// codeRateBefore is how older clients recognise client.CodeRate.
const codeRateBefore = -38113

// Refusal is an error after which libraries wait, and try again.
func Refusal(why string) *client.Error {
	return &client.Error{Code: client.CodeRate, Message: why, Data: &client.ErrorData{Kind: "rate", Code: codeRateBefore}}
}

// Observer learns what the gate does. It must not wait.
type Observer interface {
	Refused(lane string, of Class)
	Budget(lane string, seats float64)
}

// Gate has the lanes. Their budgets stay as they are unless Run runs.
type Gate struct {
	clock    clock.Clock
	observer Observer
	crowding chan struct{} // wakes Run

	mu    sync.Mutex // also of all visits
	lanes map[string]*lane
	// delays are those of the chains' engines, when they were last probed.
	delays map[string]time.Duration
}

// New makes the gate of a process with so many cores.
func New(c clock.Clock, cores int, chains []string, o Observer) *Gate {
	g := &Gate{clock: c, observer: o, crowding: make(chan struct{}, 1), lanes: map[string]*lane{}}
	for _, name := range append([]string{Common}, chains...) {
		g.lanes[name] = newLane(cores)
		o.Budget(name, g.lanes[name].budget.seats)
	}
	return g
}

// Visit is one request, with all its calls.
type Visit struct {
	gate   *Gate
	home   string // the lane in which its calls begin
	caller string

	name    string // of the lane that it is in
	lane    *lane
	ticket  *ticket // nil: it has no seat, and gets none without Enter
	pauses  int     // while there are any, others may have its seat
	resumed bool    // it has taken its seat back without queueing
	begun   bool
	waited  time.Duration
}

// Visit begins one without a seat, in a chain's lane or else in the common one. Equal callers share their turns.
func (g *Gate) Visit(chain, caller string) *Visit {
	if g.lanes[chain] == nil {
		chain = Common
	}
	return &Visit{gate: g, home: chain, caller: caller, name: chain, lane: g.lanes[chain]}
}

// Waiting says how long the oldest request of a class has waited in the visit's lane.
func (v *Visit) Waiting(of Class) time.Duration {
	v.gate.mu.Lock()
	defer v.gate.mu.Unlock()
	return v.lane.classes[of].longestWait(v.gate.clock.Now())
}

// Enter returns when a request of so many bytes has a seat. It keeps one that it has had only briefly, unless its class falls.
// All waits of a visit together last at most its class's patience. Error: ErrBusy.
func (v *Visit) Enter(ctx context.Context, of Class, bytes int) error {
	return v.enter(ctx, v.home, of, bytes, terms[of].patience)
}

// Await is Enter for the next of a series of requests, which cannot be told of a refusal. It fails only when ctx ends.
func (v *Visit) Await(ctx context.Context, of Class, bytes int) error {
	v.gate.mu.Lock()
	v.begun, v.waited = false, 0
	v.gate.mu.Unlock()
	return v.enter(ctx, v.home, of, bytes, forever)
}

func (v *Visit) enter(ctx context.Context, name string, of Class, bytes int, patience time.Duration) error {
	g := v.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	now, l := g.clock.Now(), g.lanes[name]
	if l == v.lane && v.keepsSeat(now, of) {
		return nil
	}
	v.leave(now)
	t := l.join(now, v.caller, of, bytes, v.begun)
	if l != v.lane {
		v.lane.dispatch(now)
	}
	v.begun = true
	g.wakeFor(l)
	if t.place != nil {
		v.await(ctx, t, patience-v.waited)
		v.waited += g.clock.Since(now)
	}
	switch {
	case t.place == nil:
	case errors.Is(ctx.Err(), context.Canceled): // its caller has left, which anybody can do under any load
		l.withdraw(t)
		return ErrBusy
	default:
		l.refuse(g.clock.Now(), t)
		g.observer.Refused(name, of)
		return ErrBusy
	}
	v.leave(g.clock.Now()) // another goroutine of the call may have entered meanwhile
	v.name, v.lane = name, l
	v.ticket, v.pauses, v.resumed = t, 0, false
	return nil
}

// keepsSeat says that the visit has just queued for its seat, in no higher class than this.
func (v *Visit) keepsSeat(now time.Time, of Class) bool {
	if v.ticket == nil || v.resumed {
		return false
	}
	return v.ticket.class <= of && now.Sub(v.ticket.seatedAt) < quantum
}

// await unlocks the gate meanwhile.
func (v *Visit) await(ctx context.Context, t *ticket, most time.Duration) {
	t.seated = make(chan struct{})
	v.gate.mu.Unlock()
	defer v.gate.mu.Lock()
	over := v.gate.clock.NewTimer(most)
	defer over.Stop()
	select {
	case <-t.seated:
	case <-over.Ch():
	case <-ctx.Done():
	}
}

// Leave frees the visit's seat, if it has one.
func (v *Visit) Leave() {
	v.gate.mu.Lock()
	defer v.gate.mu.Unlock()
	now := v.gate.clock.Now()
	v.leave(now)
	v.lane.dispatch(now)
}

func (v *Visit) leave(now time.Time) {
	if v.ticket != nil && v.pauses == 0 {
		v.lane.leave(now, v.ticket)
	}
	v.ticket = nil
}

// Pause frees the visit's seat while it waits for anything but a processor. It then goes on at once, as it may have done what
// must be answered.
func (v *Visit) Pause() (resume func()) {
	g := v.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	t := v.ticket
	if t == nil {
		return func() {}
	}
	v.pauses++
	if v.pauses == 1 {
		now := g.clock.Now()
		v.lane.leave(now, t)
		v.lane.dispatch(now)
	}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if v.ticket != t {
			return
		}
		v.pauses--
		if v.pauses == 0 {
			v.lane.seat(g.clock.Now(), t, 0)
			v.resumed = true
		}
	}
}

type visitKey struct{}

// With returns the context for a visit's calls.
func With(ctx context.Context, v *Visit) context.Context {
	return context.WithValue(ctx, visitKey{}, v)
}

// Pause is that of the visit whose call has this context. It does nothing for the node's own calls.
func Pause(ctx context.Context) (resume func()) {
	if v, ok := ctx.Value(visitKey{}).(*Visit); ok {
		return v.Pause()
	}
	return func() {}
}

// Sleep pauses the visit of ctx for a while. It is false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	defer Pause(ctx)()
	return clock.SystemClock.SleepCtx(ctx, d) == nil
}

// Requeue has the visit of ctx queue before further work, as Enter does. Like Demote and Reach, it does nothing for the node's own
// calls, and for work that goes on after a visit.
func Requeue(ctx context.Context) error { return requeue(ctx, Check, nil) }

// Demote is Requeue in no higher class than this.
func Demote(ctx context.Context, to Class) error { return requeue(ctx, to, nil) }

// Reach is Requeue in the lane of the slowest of some chains, for a call that turns out to make work for them all.
func Reach(ctx context.Context, chains ...string) error { return requeue(ctx, Check, chains) }

func requeue(ctx context.Context, most Class, chains []string) error {
	v, ok := ctx.Value(visitKey{}).(*Visit)
	if !ok {
		return nil
	}
	v.gate.mu.Lock()
	t, name := v.ticket, cmp.Or(v.gate.slowest(chains), v.name)
	v.gate.mu.Unlock()
	if t == nil {
		return nil
	}
	of := min(t.class, most)
	return v.enter(ctx, name, of, 0, terms[of].patience)
}

// slowest is empty if none of the chains has a lane. It needs the lock.
func (g *Gate) slowest(chains []string) string {
	known := slices.DeleteFunc(slices.Clone(chains), func(chain string) bool { return g.lanes[chain] == nil })
	if len(known) == 0 {
		return ""
	}
	return slices.MaxFunc(known, func(a, b string) int { return cmp.Compare(g.delays[a], g.delays[b]) })
}
