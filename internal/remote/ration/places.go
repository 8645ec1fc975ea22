package ration

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
)

// patience is how long a call waits for a place. viem gives up on a request after 10 s.
const patience = 5 * time.Second

// Places lets some calls run at a time, in the order of their arrival. A call first needs one of its address's own places, so
// an address with many calls has only a few of them ahead of anybody else's. A nil Places lets all run.
type Places struct {
	terms            Terms
	what             string
	running, waiting int
	all              *credit.Queue

	mu sync.Mutex
	of map[netip.Prefix]*own

	// refused has the requests with a call that got no place, by the Done of their contexts, which the calls of a batch share.
	// Otherwise each of a thousand would wait in its turn.
	refused sync.Map
}

// own are the places of an address that has calls.
type own struct {
	*credit.Queue
	calls int
}

// NewPlaces has so many to run, and so many to wait. what names the calls in a refusal.
func NewPlaces(what string, running, waiting int, terms Terms) *Places {
	return &Places{terms: terms, what: what, running: running, waiting: waiting, all: credit.NewQueue(running, waiting), of: map[netip.Prefix]*own{}}
}

// Do runs a call of the caller of ctx within a place. It returns the call's error, or a refusal.
func (p *Places) Do(ctx context.Context, call func() error) error {
	if p == nil {
		return call()
	}
	wait := patience
	if _, again := p.refused.Load(ctx.Done()); again {
		wait = 0
	}
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if from, limited := p.terms.caller(ctx); limited {
		mine := p.arrive(from)
		defer p.depart(from)
		if mine.Enter(waiting, 0) != nil {
			return p.refuse(ctx, "%d %s of your address are running; try again", p.running/2)
		}
		defer mine.Leave()
	}
	if p.all.Enter(waiting, 0) != nil {
		return p.refuse(ctx, "%d %s are running; try again", p.running)
	}
	defer p.all.Leave()
	return call()
}

func (p *Places) refuse(ctx context.Context, format string, running int) error {
	if _, again := p.refused.LoadOrStore(ctx.Done(), true); !again {
		AfterCall(ctx, func() { p.refused.Delete(ctx.Done()) })
	}
	return p.terms.busy(fmt.Sprintf(format, running, p.what))
}

func (p *Places) arrive(from netip.Prefix) *own {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.of[from] == nil {
		p.of[from] = &own{Queue: credit.NewQueue(p.running/2, p.waiting/2)}
	}
	p.of[from].calls++
	return p.of[from]
}

func (p *Places) depart(from netip.Prefix) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.of[from].calls--
	if p.of[from].calls == 0 {
		delete(p.of, from)
	}
}
