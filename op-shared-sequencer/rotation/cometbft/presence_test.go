package cometbft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
)

// Nobody waits for a leader whose process has ended: the others see that their connections to it have
// ended.
func TestLeaderDies(t *testing.T) {
	c := newCluster(t, 4, 4)
	c.pace.interval = 300 * time.Millisecond
	const wait = 20 * time.Second // the test would take longer if anybody waited
	for _, o := range c.ops {
		o.prepare = func(_ *fakeMachine, cfg *Config) {
			cfg.Timeouts.Propose, cfg.Timeouts.Vote, cfg.Timeouts.Misses = wait, wait, 1000
		}
	}
	c.start()
	c.advance(5)
	for _, o := range c.ops {
		c.wait("the operators know each other", func() bool {
			return online(o) == 4
		})
	}
	// Not the next leader: if its turn has begun when it dies, the others wait for it.
	gone := c.byAddress(c.ops[0].rotation.Schedule(4)[3].Leader)
	began := time.Now()
	gone.stop()
	c.advance(9) // every other operator leads, and its turn comes up twice
	require.Less(t, time.Since(began), wait)
	for _, o := range c.running() {
		late := o.lateness()
		t.Logf("late with one gone: %v", late[len(late)-8:])
		require.True(t, o.rotation.app.presence.Gone(gone.address()))
	}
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
	gone.start()
	c.wait("it leads again", func() bool {
		order, _ := c.ops[0].machine.history()
		return leaderOf(order[len(order)-1]) == gone.address()
	})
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
