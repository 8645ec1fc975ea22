package cometbft

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// Four operators agree on one sequence and lead in turn as the schedule says. All receive which chains
// a quorum is ready for.
func TestProgress(t *testing.T) {
	t.Parallel()
	const heights = 13
	c := newCluster(t, 4, 4, steady)
	c.stopAfter(1)
	c.start()
	c.reach(1)
	c.wait("all to be connected", func() bool { return !slices.ContainsFunc(c.ops, func(o *operator) bool { return online(o) < 4 }) })
	schedule := c.ops[0].rotation.Schedule(heights - 2)
	c.stopAfter(heights)
	c.reach(heights)
	c.same()

	order, _ := c.ops[0].machine.history()
	led := map[string]int{}
	for _, turn := range schedule {
		require.Equal(t, turn.Leader, leaderOf(order[turn.Height-1]), "height %d", turn.Height)
		led[c.byAddress(turn.Leader).name]++
	}
	require.Len(t, led, 4, "all lead: %v", led)

	for _, o := range c.ops {
		o.machine.mu.Lock()
		require.Positive(t, o.machine.leads, "%s begins to build before its turns", o.name)
		require.Contains(t, o.machine.ready, []sequence.ChainID{901, 902})
		require.Equal(t, c.genesis.Chains, o.machine.chains)
		o.machine.mu.Unlock()
		require.Empty(t, o.rotation.Evidence().Subblocks)
		c.wait("the last height to be counted", func() bool { return o.rotation.Height() >= heights && o.rotation.Status().Heights == heights-1 })
		st := o.rotation.Status()
		require.Len(t, st.Peers, 3)
		require.Len(t, st.Operators, 4)
		require.True(t, st.Running)
		require.False(t, st.Syncing)
		require.EqualValues(t, 10, st.Power)
		require.NotZero(t, st.Leader)
		led, voted := uint64(0), uint64(0)
		for _, op := range st.Operators {
			led, voted = led+op.Tally.Led, voted+op.Tally.Voted
		}
		require.Equal(t, st.Heights, led)
		require.Greater(t, voted, 2*st.Heights)
	}
}

// When a leader is gone, the next one leads the height after the propose timeout. After some misses the
// turns of the one that is gone are shortened, and cost next to nothing. When it is back, they have
// their full length again.
func TestLeaderGone(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	c := newCluster(t, 4, 4)
	c.pace.interval = 200 * time.Millisecond
	for _, o := range c.ops {
		o.prepare = func(_ *fakeMachine, cfg *Config) {
			// On a busy machine, an operator that is back must not miss its turns again.
			cfg.Timeouts.Signs, cfg.Timeouts.Propose = 8, time.Second
		}
	}
	c.start()
	c.advance(3)
	gone := c.byAddress(c.ops[0].rotation.Schedule(2)[1].Leader)
	stay := c.ops[(slices.Index(c.ops, gone)+1)%4]
	gone.stop()
	from := max(c.top(), gone.machine.height())
	c.wait("the turns of the one gone are shortened", func() bool { return shortened(stay, gone) })
	c.advance(8)
	order, _ := stay.machine.history()
	for _, s := range order[from+1:] {
		require.NotEqual(t, gone.address(), leaderOf(s))
	}
	for _, turn := range stay.rotation.Schedule(8) {
		require.NotEqual(t, gone.address(), turn.Leader, "the schedule leaves it out")
	}

	gone.start()
	c.wait("it has its turns back", func() bool { return !shortened(stay, gone) })
	c.awaitTurns(gone)
	c.same()
	c.wait("all to count the same misses", func() bool {
		return !slices.ContainsFunc(c.ops, func(o *operator) bool {
			return o.rotation.Status().Operators[0].Missed != stay.rotation.Status().Operators[0].Missed
		})
	})
}

func shortened(at, whose *operator) bool {
	for _, o := range at.rotation.Status().Operators {
		if o.Address == whose.address() {
			return o.Shortened
		}
	}
	return false
}

// Nobody waits for a leader that has nothing to propose.
func TestPass(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, steady)
	var passes atomic.Int64
	for i, o := range c.ops {
		o.prepare = func(m *fakeMachine, cfg *Config) {
			if i == 1 {
				m.onPropose = func(context.Context, int) error {
					passes.Add(1)
					return fmt.Errorf("%w: no chain is ready", rotation.ErrPass)
				}
			}
		}
	}
	c.start()
	c.advance(10)
	require.Positive(t, passes.Load())
	order, _ := c.ops[0].machine.history()
	for _, s := range order {
		require.NotEqual(t, c.ops[1].address(), leaderOf(s))
	}
	c.same()
}
