// Package generator is the traffic generator of devnets, drills, benchmarks and chaos runs. It owns the goroutines and
// the pace of some flows, each of which says what is sent.
package generator

import (
	"context"
	"sync"
	"time"
)

// Flow is one stream of requests.
type Flow struct {
	// Send makes request i, counted from 0.
	Send func(ctx context.Context, i int) error
	// Every is the time from the start of one request to that of the next. The first starts at once.
	Every time.Duration
	// Open keeps that pace whatever becomes of the requests, so they may overlap. Otherwise a request waits for the
	// one before it, and lost time is not made up for.
	Open bool
	// Count ends the flow after so many requests. 0: it runs until the generator stops.
	Count int
}

// Generator runs flows.
type Generator struct {
	cancel context.CancelFunc
	failed func(error)
	all    sync.WaitGroup
}

// Start runs the flows until ctx ends or Stop is called. Their errors until then go to failed, concurrently.
func Start(ctx context.Context, failed func(error), flows ...Flow) *Generator {
	ctx, cancel := context.WithCancel(ctx)
	g := &Generator{cancel: cancel, failed: failed}
	for _, f := range flows {
		g.all.Go(func() { g.run(ctx, f) })
	}
	return g
}

// Stop ends the flows, and returns when nothing is sent any more.
func (g *Generator) Stop() {
	g.cancel()
	g.all.Wait()
}

// Run runs flows to their Count. The first error ends all of them.
func Run(ctx context.Context, flows ...Flow) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	Start(ctx, fail, flows...).all.Wait()
	return context.Cause(ctx)
}

func (g *Generator) run(ctx context.Context, f Flow) {
	due := time.Now()
	for i := 0; f.Count == 0 || i < f.Count; i++ {
		if !Sleep(ctx, time.Until(due)) {
			return
		}
		send := func() {
			if err := f.Send(ctx, i); err != nil && ctx.Err() == nil {
				g.failed(err)
			}
		}
		if f.Open {
			g.all.Go(send)
		} else {
			due = time.Now()
			send()
		}
		due = due.Add(f.Every)
	}
}

// Sleep returns false if ctx has ended before the time is over.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return ctx.Err() == nil
}
