package overload

import (
	"context"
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
	name   string // of its lane
	lane   *lane
	caller string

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
	return &Visit{gate: g, name: chain, lane: g.lanes[chain], caller: caller}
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
	return v.enter(ctx, of, bytes, terms[of].patience)
}

// Await is Enter for the next of a series of requests, which cannot be told of a refusal. It fails only when ctx ends.
func (v *Visit) Await(ctx context.Context, of Class, bytes int) error {
	v.gate.mu.Lock()
	v.begun, v.waited = false, 0
	v.gate.mu.Unlock()
	return v.enter(ctx, of, bytes, forever)
}

func (v *Visit) enter(ctx context.Context, of Class, bytes int, patience time.Duration) error {
	g := v.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.clock.Now()
	if v.keepsSeat(now, of) {
		return nil
	}
	v.leave(now)
	t := v.lane.join(now, v.caller, of, bytes, v.begun)
	v.begun = true
	g.wakeFor(v.lane)
	if t.place != nil {
		v.await(ctx, t, patience-v.waited)
		v.waited += g.clock.Since(now)
	}
	if t.place != nil {
		v.lane.giveUp(g.clock.Now(), t)
		g.observer.Refused(v.name, of)
		return ErrBusy
	}
	v.leave(g.clock.Now()) // another goroutine of the call may have entered meanwhile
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

// Requeue is Enter for the visit whose call has this context, before further work of at most some class. It does nothing for the
// node's own calls, and for work that goes on after a visit.
func Requeue(ctx context.Context, most Class) error {
	v, ok := ctx.Value(visitKey{}).(*Visit)
	if !ok {
		return nil
	}
	v.gate.mu.Lock()
	t := v.ticket
	v.gate.mu.Unlock()
	if t == nil {
		return nil
	}
	return v.Enter(ctx, min(t.class, most), 0)
}
