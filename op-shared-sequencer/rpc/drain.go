package rpc

import (
	"context"
	"sync/atomic"
	"time"
)

// inFlight counts the calls that do more than read.
type inFlight struct {
	calls    atomic.Int64
	draining atomic.Bool
}

// admit counts a call until its context ends. The server ends that once it has written the answer, also to a WebSocket.
func (f *inFlight) admit(ctx context.Context) error {
	if ctx.Done() == nil { // no server has made it
		return nil
	}
	f.calls.Add(1) // first, or Drain could miss the call
	if f.draining.Load() {
		f.calls.Add(-1)
		return &Error{Code: CodeUnavailable, Message: "this node is stopping: use another one, or try again after its restart"}
	}
	context.AfterFunc(ctx, func() { f.calls.Add(-1) })
	return nil
}

// Drain has Admit refuse all but reads, and waits until the calls that it has admitted are answered, at most for some time.
func (a *API) Drain(ctx context.Context, most time.Duration) {
	a.inFlight.draining.Store(true)
	await(ctx, most, func() bool { return a.inFlight.calls.Load() == 0 })
}
