//go:build unix

package builder_test

import (
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A reorg reaches an archived bundle, and the disk does not answer.
func TestSlotIsBuiltWhileAPageIsRead(t *testing.T) {
	t.Parallel()
	w, file := newWorld(t, chainA, chainB), filepath.Join(t.TempDir(), "bundles")
	pool := bundlepool.New(bundlepool.Config{Chains: []chainID{chainA, chainB}, MaxRecent: 1}, testflags.Log(t))
	pool.Advance(slot)
	execute := func(tx []byte, block uint64) {
		hash, err := pool.Add(bundle(item(chainA, tx)))
		require.NoError(t, err)
		ran := bundlepool.ItemResult{Chain: chainA, TxHash: enginefake.Hash(tx), BlockNumber: block, Status: 1, GasUsed: 1}
		result := bundlepool.BundleResult{Slot: slot + sequence.Slot(block), Items: []bundlepool.ItemResult{ran}}
		require.NoError(t, pool.Done(hash, bundlepool.Outcome{Kind: bundlepool.Execute, Result: result}))
		require.NoError(t, pool.Save(file))
	}
	archived, plain := log1(0, chainA, 0), log1(1, chainA, 0)
	execute(archived, 1)
	execute(log1(0, chainA, 1), 5)
	waiting, err := pool.Add(bundle(item(chainB, log1(2, chainB, 0))))
	require.NoError(t, err)
	w.engines[chainA].AddToPool(archived, plain)

	page := filepath.Join(file+".archive", "1")
	require.NoError(t, os.Remove(page))
	require.NoError(t, syscall.Mkfifo(page, 0o600)) // its reader waits for a writer
	replaced, built := make(chan struct{}), make(chan error, 1)
	go func() {
		defer close(replaced)
		pool.Replaced(chainA, 1)
	}()
	go func() {
		for !pool.Withholds(chainA, enginefake.Hash(archived)) && t.Context().Err() == nil {
			runtime.Gosched()
		}
		built <- w.build(bg, pool, newLeaping())
	}()
	require.NoError(t, wait.Next(t, built))
	require.Equal(t, waiting, w.order.Bundles[0].Hash)
	require.Equal(t, map[chainID]int{chainA: 1, chainB: 1}, included(w))
	require.Equal(t, [][]byte{plain}, w.order.Steps[1].Transactions)

	writer, err := os.OpenFile(page, os.O_WRONLY, 0)
	require.NoError(t, err)
	require.NoError(t, writer.Close())
	wait.Next(t, replaced)
}
