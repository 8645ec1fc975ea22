package gateway

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/pulse"
)

// slowFor is how long a client counts as slow after a query has run out of time at it.
const slowFor = 10 * time.Second

// calledClient is a chain's client as queries read its state. A query holds one of the node's few places meanwhile, so a silent
// client gets none of them, and a slow one only one.
type calledClient struct {
	link  *link
	watch *pulse.Watch
	clock clock.Clock

	slowUntil atomic.Int64 // in Unix nanoseconds
	onlyPlace sync.Mutex   // while it is slow

	hasTokenBridge atomic.Bool // it has been seen, and cannot be removed
}

// ask is pinned.Chain.Ask.
func (c *calledClient) ask(ctx context.Context, out any, method string, args ...any) error {
	if c.clock.Now().UnixNano() < c.slowUntil.Load() {
		if !c.onlyPlace.TryLock() {
			return tryAgain(kindBusy, client.CodeBusy, "busy: the client of chain %s is slow, and serves another call; try again", c.link.chain.ID)
		}
		defer c.onlyPlace.Unlock()
	}
	hadTime := ctx.Err() == nil
	err := c.watch.Do(ctx, func(ctx context.Context) error { return c.link.CallContext(ctx, out, method, args...) })
	if hadTime && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		c.slowUntil.Store(c.clock.Now().Add(slowFor).UnixNano())
	}
	return c.link.explain(method, err)
}
