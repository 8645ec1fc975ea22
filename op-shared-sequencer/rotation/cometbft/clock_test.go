package cometbft

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// shiftedClock is the system's clock, an hour ahead if it is wrong.
type shiftedClock struct {
	clock.Clock
	wrong *atomic.Bool
}

func (c shiftedClock) Now() time.Time {
	if c.wrong.Load() {
		return time.Now().Add(time.Hour)
	}
	return time.Now()
}

func (c shiftedClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

// All clocks are an hour ahead for some heights. Then they are right, and the whole set restarts.
func TestAgreedTimeInTheFuture(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, 4, atVersion2, leisurely)
	var wrong atomic.Bool
	wrong.Store(true)
	for _, o := range c.ops[:4] {
		o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.Clock = shiftedClock{clock.SystemClock, &wrong} }
		o.start()
	}
	c.goesOn(2)
	agreed := c.ops[0].rotation.app.stores.Blocks.LoadBlockMeta(2).Header.Time
	require.Greater(t, time.Until(agreed), 30*time.Minute, "votes do not carry the time of the rotation's clock")

	wrong.Store(false)
	c.goesOn(int64(c.top()) + 2)
	top := c.top()
	for _, o := range c.ops {
		o.stop()
	}
	c.start() // the fifth node syncs those blocks
	c.goesOn(int64(top) + 2)
	c.same()
}

func TestStopBeforeGenesis(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.genesis.Time = time.Now().Add(time.Hour).UTC()
	o := c.ops[0]
	o.start()
	c.wait("the node", func() bool { return o.rotation.node.Load() != nil })
	o.stop()
}
