package cometbft

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/turns"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The check of one leader's proposals never ends by itself.
func TestCheckEndsWithItsRound(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atNewest)
	slow := c.ops[0].address()
	var refused atomic.Int64
	for _, o := range c.ops {
		o.prepare = func(m *fakeMachine, cfg *Config) {
			m.forecasts = &fakeForecasts{pace: turns.Pace{Block: 200 * time.Millisecond, Subblocks: 1}}
			m.onVerify = func(ctx context.Context, sub *sequence.Subblock) error {
				if leaderOf(sub) != slow || m.leader == slow {
					return nil
				}
				<-ctx.Done()
				return ctx.Err()
			}
			cfg.OnRejected = func(_ rotation.Turn, reason string, err error) {
				if reason == agreed.RejectTime && errors.Is(err, context.DeadlineExceeded) {
					refused.Add(1)
				}
			}
		}
	}
	c.start()
	c.wait("a check to end", func() bool { return refused.Load() > 0 })
	c.advance(8)
	c.same()
}

// One leader's subblock takes four block times to store, once. No timeout ends a round, and its next proposals would be on time.
func TestLeaderPaysForItsTime(t *testing.T) {
	t.Parallel()
	const block = 400 * time.Millisecond
	c := newCluster(t, 4, 4, atNewest, steady)
	slow := c.ops[0]
	var slowHeight, nextTurn atomic.Int64
	for _, o := range c.ops {
		o.prepare = func(m *fakeMachine, cfg *Config) {
			m.forecasts = &fakeForecasts{pace: turns.Pace{Block: block, Subblocks: 1}}
			m.onCommit = func(_ context.Context, sub *sequence.Subblock, height int) error {
				if height > 4 && leaderOf(sub) == slow.address() {
					slowHeight.CompareAndSwap(0, int64(height))
				}
				if slowHeight.Load() == int64(height) {
					time.Sleep(4 * block)
				}
				return nil
			}
			m.onPropose = func(_ context.Context, height int) error {
				if o == slow && slowHeight.Load() > 0 {
					nextTurn.CompareAndSwap(0, int64(height))
				}
				return nil
			}
		}
	}
	c.start()
	c.wait("its debt to be paid", func() bool { return nextTurn.Load() > 0 })
	require.Greater(t, nextTurn.Load()-slowHeight.Load(), int64(2*len(c.ops)), "heights until it has a turn again")
	c.awaitTurns(slow)
	c.same()
}
