package cometbft

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Every leader's first subblock of a height is too large. None has spent its signature on it.
func TestOversizedSubblocksAreNotSigned(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, steady)
	var oversized atomic.Int64
	for _, o := range c.ops {
		var done atomic.Bool
		o.prepare = func(m *fakeMachine, _ *Config) {
			m.onPropose = func(_ context.Context, height int) error {
				m.content = make([]byte, 100)
				if height == 5 && !done.Swap(true) {
					m.content = make([]byte, agreed.MaxSubblockBytes)
					oversized.Add(1)
				}
				return nil
			}
		}
	}
	c.start()
	c.reach(8)
	require.GreaterOrEqual(t, oversized.Load(), int64(3))
	c.same()
}

// One operator cannot build on a chain. Whichever three votes make a commit, leaders go on with that chain.
func TestOneOperatorKeepsNoChainOut(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4)
	c.ops[0].prepare = func(m *fakeMachine, _ *Config) {
		m.readyFor = func() []sequence.ChainID { return []sequence.ChainID{901} }
	}
	c.start()
	c.wait("all to be connected", func() bool { return !slices.ContainsFunc(c.ops, func(o *operator) bool { return online(o) < 4 }) })
	c.advance(3)
	for range 20 {
		c.advance(1)
		for _, o := range c.ops {
			require.Equal(t, []sequence.ChainID{901, 902}, o.rotation.app.part.Ready(), o.name)
		}
	}
	c.ops[1].stop()
	c.wait("the chain lacks a quorum", func() bool { return len(c.ops[2].rotation.app.part.Ready()) == 1 })
}
