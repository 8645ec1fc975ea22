package sequencer

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// A wallet's transaction that a reorg removes after it has expired is dropped, and costs nothing. But the client has put it back
// into its mempool.
func TestDroppedTransactionNeverRuns(t *testing.T) {
	aDayPasses := func(w *world) { w.pool.Advance(w.now() + bundlepool.DefaultConfig().UndoneRetention + 1) }
	for name, later := range map[string]func(w *world, tx []byte){
		"a day later": func(w *world, _ []byte) { aDayPasses(w) },
		"when a replica passes it on, after a day and a restart": func(w *world, tx []byte) {
			aDayPasses(w)
			w.stop()
			w.start()
			w.a().engine.AddToPool(tx)
		},
		"when the pool's file is lost": func(w *world, _ []byte) {
			w.stop()
			require.NoError(w.t, os.Remove(filepath.Join(w.dir, "bundles")))
			w.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.start()
				require.NoError(t, w.seq.SetParams(protocol.Default()))
				w.pool.SetProtocol(protocol.Highest())
				w.pool.SetSyncChains([]chainID{chainA, chainB})
				w.run(5 * time.Second)
				w.runTo(300 * time.Millisecond)

				optOut := types.AccessList{{Address: synccall.Want}}
				tx := enginefake.Sign(accounts[20], chainA, &types.DynamicFeeTx{AccessList: optOut}, enginefake.Log("the catch"))
				_, err := w.pool.Add(bundlepool.WalletTxBundle(chainA, tx, w.now()+2))
				require.NoError(t, err)
				w.run(5 * time.Second)
				block := w.a().includes(tx)
				require.NotZero(t, block)

				w.a().mayReplace() // L1 has another block in its place
				require.NoError(t, w.a().derive(w.a().ref(block-1)))
				w.run(15 * time.Second)
				require.Zero(t, w.a().includes(tx))
				require.Equal(t, bundlepool.Undone, w.pool.WalletTxByHash(chainA, enginefake.Hash(tx)).State)

				later(w, tx)
				plain := enginefake.Tx(accounts[21], chainA, 0)
				w.a().engine.AddToPool(plain)
				w.run(5 * time.Second)
				require.NotZero(t, w.a().includes(plain))
				require.Zero(t, w.a().includes(tx), "a fill has run it as a plain transaction")
			})
		})
	}
}
