package cometbft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
)

// Nobody waits for a leader whose process has ended: the others see that their connections to it have
// ended.
func TestLeaderDies(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, steady)
	c.configure(func(cfg *Config) { cfg.Timeouts.Vote, cfg.Timeouts.Misses = never, 1000 }) // the test would hang if anybody waited
	c.stopAfter(2)
	c.start()
	c.reach(2)
	for _, o := range c.ops {
		c.wait("the operators know each other", func() bool { return online(o) == 4 })
	}
	// Not the next leader: if its turn has begun when it dies, the others wait for it.
	gone := c.byAddress(c.ops[0].rotation.Schedule(3)[2].Leader)
	gone.stop()
	for _, o := range c.running() {
		c.wait("the end of its connection", func() bool { return o.rotation.app.presence.Gone(gone.address()) })
	}
	c.stopAfter(0)
	c.advance(9) // every other operator leads, and its turn comes up twice
	// The machines receive who led each height, and who missed a turn before.
	for _, o := range c.running() {
		o.machine.mu.Lock()
		agreed, order := o.machine.agreed, o.machine.order
		missed := 0
		for i, a := range agreed[:len(order)] {
			require.Equal(t, rotation.Turn{Height: uint64(i + 1), Leader: leaderOf(order[i])}, a.Turn)
			require.Equal(t, a.Round > 0, len(a.Missed) > 0)
			if slices.Contains(a.Missed, gone.address()) {
				require.NotEqual(t, gone.address(), a.Leader)
				missed++
			}
		}
		o.machine.mu.Unlock()
		require.Positive(t, missed)
		require.Equal(t, 3, online(o))
	}
	c.stopAfter(c.top())
	gone.start() // TestLeaderGone has it lead again
	for _, o := range c.running() {
		c.wait("it to count as back", func() bool { return online(o) == 4 && !o.rotation.app.presence.Gone(gone.address()) })
	}
	c.same()
}

// online returns how many operators are connected for a node, itself among them.
func online(o *operator) int {
	n := 0
	for _, s := range o.rotation.Status().Operators {
		if s.Connected {
			n++
		}
	}
	return n
}
