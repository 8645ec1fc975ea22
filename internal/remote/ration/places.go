package ration

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

// patience is how long a call waits for a place. viem gives up on a request after 10 s.
const patience = 5 * time.Second

// Places lets some calls run at a time, which bounds their memory. Of those that wait, the one whose address has the fewest others
// is next. A nil Places lets all run.
type Places struct {
	terms   Terms
	what    string
	running int
	queue   *credit.Queue

	mu    sync.Mutex
	calls int // that run or wait
	of    map[netip.Prefix]int

	// refused has the requests with a call that got no place, by the Done of their contexts, which the calls of a batch share.
	// Otherwise each of a thousand would wait in its turn.
	refused sync.Map
}

// NewPlaces has so many to run, and so many to wait. what names the calls in a refusal.
func NewPlaces(what string, running, waiting int, terms Terms) *Places {
	return &Places{terms: terms, what: what, running: running, queue: credit.NewQueue(running, waiting), of: map[netip.Prefix]int{}}
}

// Do runs a call of the caller of ctx within a place. It returns the call's error, or a refusal.
func (p *Places) Do(ctx context.Context, call func() error) error {
	if p == nil {
		return call()
	}
	from, _ := p.terms.caller(ctx)
	others, full := p.arrive(from)
	defer p.depart(from)
	if !p.enter(ctx, others, full) {
		return p.refuse(ctx)
	}
	defer p.queue.Leave()
	if full { // the gate may have fewer seats by now
		if err := overload.Requeue(ctx); err != nil {
			return err
		}
	}
	return call()
}

func (p *Places) enter(ctx context.Context, rank int, full bool) bool {
	wait := patience
	if _, again := p.refused.Load(ctx.Done()); again {
		wait = 0
	}
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if full {
		defer overload.Pause(ctx)()
	}
	return p.queue.Enter(waiting, uint64(rank)) == nil
}

func (p *Places) refuse(ctx context.Context) error {
	if _, again := p.refused.LoadOrStore(ctx.Done(), true); !again {
		AfterCall(ctx, func() { p.refused.Delete(ctx.Done()) })
	}
	return p.terms.busy(fmt.Sprintf("%d %s are running; try again", p.running, p.what))
}

// arrive returns how many other calls an address has, and whether all places are taken. Those without an address count as having none.
func (p *Places) arrive(from netip.Prefix) (others int, full bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if from.IsValid() {
		others = p.of[from]
	}
	p.of[from]++
	p.calls++
	return others, p.calls > p.running
}

func (p *Places) depart(from netip.Prefix) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls--
	p.of[from]--
	if p.of[from] == 0 {
		delete(p.of, from)
	}
}
