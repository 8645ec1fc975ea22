package chains

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/event"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/l1"
)

// deriving is a chain with one block for each of L1, whose batches are overdue after 900 of them.
type deriving struct{ *Chain }

func newDeriving(da *rollup.AltDAConfig) deriving {
	c := &Chain{ID: 901, Rollup: &rollup.Config{BlockTime: 1, SeqWindowSize: 3600, AltDAConfig: da}, env: &Env{L1: new(l1.Watch)}, maxBatchDelay: 0.25}
	c.Attach(Parts{})
	return deriving{c}
}

func atOrigin(number uint64) eth.L2BlockRef {
	return eth.L2BlockRef{Number: number, L1Origin: eth.BlockID{Number: number}}
}

func (c deriving) sees(ev event.Event) {
	c.driver.state.observe(ev, start, time.Second)
	c.env.sawOrigin(c.driver.state.unsafe.L1Origin.Number)
}

func (c deriving) resets(head, safe uint64) {
	c.sees(opengine.EngineResetConfirmedEvent{LocalUnsafe: atOrigin(head), LocalSafe: atOrigin(safe), CrossSafe: atOrigin(safe)})
}

func (c deriving) builds(head uint64) {
	c.sees(opengine.ForkchoiceUpdateEvent{UnsafeL2Head: atOrigin(head), SafeL2Head: c.driver.state.localSafe})
}

// reads has derivation come to a block of L1, with batches up to safe.
func (c deriving) reads(l1, safe uint64) {
	c.sees(derive.DeriverL1StatusEvent{Origin: eth.L1BlockRef{Number: l1}})
	c.sees(opengine.LocalSafeUpdateEvent{Ref: atOrigin(safe)})
}

const (
	blamesBatcher    = "until its batcher posts again"
	blamesDerivation = "until derivation goes on"
)

func TestOverdueAfterRestartWithAltDA(t *testing.T) {
	restarted := func() deriving {
		c := newDeriving(new(rollup.AltDAConfig))
		c.resets(10_000, 6000)
		require.NoError(t, c.Overdue())
		return c
	}
	t.Run("a healthy batcher is never overdue", func(t *testing.T) {
		c := restarted()
		for step := range uint64(2000) { // three times as fast as L1
			c.builds(10_000 + step)
			c.reads(6000+3*step, 6000+3*step-890)
			require.NoError(t, c.Overdue(), step)
		}
	})
	t.Run("one that had stopped is, once that is read", func(t *testing.T) {
		c := restarted()
		c.reads(7900, 7000)
		require.NoError(t, c.Overdue())
		c.reads(7901, 7000)
		require.ErrorContains(t, c.Overdue(), blamesBatcher)
	})
	t.Run("a derivation that is stuck has the usual time", func(t *testing.T) {
		c := restarted()
		c.reads(7000, 7000)
		c.builds(10_900)
		require.NoError(t, c.Overdue())
		c.builds(10_901)
		require.ErrorContains(t, c.Overdue(), blamesDerivation)
		c.resets(10_901, 6000)
		require.ErrorIs(t, c.Overdue(), ErrOverdue, "another reset gives it no more")
	})
	t.Run("so has one that is slower than L1", func(t *testing.T) {
		c := restarted()
		for step := range uint64(902) {
			c.builds(10_000 + 2*step)
			c.reads(6000+step, 6000+step)
			require.Equal(t, step > 900, c.Overdue() != nil, step)
		}
	})
}

func TestOverdueAfterResetOfRollup(t *testing.T) {
	c := newDeriving(nil)
	c.resets(10_000, 9099)
	require.ErrorContains(t, c.Overdue(), blamesBatcher, "it has kept its safe head through the restart")
	c.reads(10_000, 9100)
	require.NoError(t, c.Overdue())

	c.resets(10_000, 8000) // as after a reorg of L1
	require.NoError(t, c.Overdue())
	c.builds(10_001)
	require.ErrorIs(t, c.Overdue(), ErrOverdue, "at the same time as without the reset")
}
