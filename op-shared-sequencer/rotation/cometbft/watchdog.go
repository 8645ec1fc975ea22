package cometbft

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cometbft/cometbft/node"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// callTimer knows which call into the machine is in progress, and since when.
type callTimer struct {
	clock clock.Clock

	mu    sync.Mutex
	call  string // empty: none is in progress
	began time.Time
}

// enter records that a call begins. The returned function records that it has ended.
func (c *callTimer) enter(call string) (leave func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.call, c.began = call, c.clock.Now()
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.call = ""
	}
}

// current returns the call in progress and how long it has taken so far.
func (c *callTimer) current() (string, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.call == "" {
		return "", 0
	}
	return c.call, c.clock.Since(c.began)
}

// watchEvery is the interval of the watchdog.
const watchEvery = 250 * time.Millisecond

// watchdog notices what CometBFT does not report: that its consensus has ended, and calls into the
// machine that do not return.
func (r *Rotation) watchdog(ctx context.Context, n *node.Node) {
	ticker := r.cfg.Clock.NewTicker(watchEvery)
	defer ticker.Stop()
	var ended sync.WaitGroup
	defer ended.Wait()
	waiting := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.Ch():
		}
		if call, took := r.app.calls.current(); took > r.cfg.Timeouts.Call {
			r.fail(fmt.Errorf("%s at height %d takes %s, at most %s is right", call, r.app.current().Height+1, took, r.cfg.Timeouts.Call))
		}
		peers, _ := r.connected(n)
		r.cfg.Metrics.Peers(len(peers))
		if !waiting && r.phase() == voting {
			waiting = true
			ended.Go(func() {
				r.app.consensus.Load().Wait()
				r.fail(errors.New("consensus has ended"))
			})
		}
	}
}
