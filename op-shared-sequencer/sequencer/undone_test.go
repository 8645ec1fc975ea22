package sequencer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The clients put the transactions of replaced blocks into their mempools, and a stranger can send them there again.
func TestNoPartOfAnUndoneBundleRunsAlone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(20 * time.Second)
		w.runTo(300 * time.Millisecond)
		hash, onA, onB := w.crossing(0, w.now()+2)
		w.run(5 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(hash).State)
		blockA, blockB := w.a().includes(onA), w.b().includes(onB)
		w.a().mayReplace()
		w.b().mayReplace()
		require.NoError(t, w.a().derive(w.a().ref(blockA-1)))
		require.NoError(t, w.b().derive(w.b().ref(blockB-1)))
		w.run(15 * time.Second)
		require.Equal(t, bundlepool.Undone, w.status(hash).State)

		_, err := w.pool.Add(&sequence.Bundle{Items: []sequence.BundleItem{item(w.a(), onA)}, Expiry: w.now() + 10})
		require.ErrorIs(t, err, bundlepool.ErrUndone)

		w.pool.Advance(w.now() + bundlepool.DefaultConfig().UndoneRetention + 1)
		plain := enginefake.Tx(accounts[21], chainA, 0)
		w.a().engine.AddToPool(onA)
		w.a().engine.AddToPool(plain)
		w.run(5 * time.Second)
		require.NotZero(t, w.a().includes(plain))
		require.Zero(t, w.a().includes(onA))
		require.Zero(t, w.b().includes(onB))
	})
}
