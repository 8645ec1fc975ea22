package gateway

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// gapped returns a world in which a transaction waits at the sequencer, after a trial that a gap has kept from being exact.
func gapped(t *testing.T, tried engine.Tried, dir string) (*world, *types.Transaction) {
	w, tx := newWorld(t, func(c *Config) { c.MeasureAgain, c.Dir = 0, dir }), newTx(1, 100)
	w.locked(func() { w.tried = &tried })
	require.NoError(t, w.send(tx))
	require.True(t, w.waits(tx))
	return w, tx
}

func (w *world) waits(tx *types.Transaction) bool {
	return w.pool.WalletTxByHash(chainA, tx.Hash()).Live()
}

// runUntil has the gateway make a round each minute.
func (w *world) runUntil(end sequence.Slot) {
	for w.pool.Slot() < end {
		w.pool.Advance(min(w.pool.Slot()+60, end))
		w.gateway.MeasureWaiting()
	}
}

func TestOnlyRemoteTransactionsExpireBeforeThoseOfAMempool(t *testing.T) {
	for name, c := range map[string]struct {
		tried engine.Tried
		lives sequence.Slot
	}{
		"it succeeds":             {engine.Tried{Succeeded: true}, mempoolLifetime},
		"it needs the one before": {engine.Tried{}, mempoolLifetime},
		"it calls another chain":  {engine.Tried{Reaches: true}, lifetime},
	} {
		t.Run(name, func(t *testing.T) {
			w, tx := gapped(t, c.tried, "")
			w.runUntil(now + c.lives)
			require.Nil(t, w.ask("eth_getTransactionReceipt", tx.Hash()))
			require.NotNil(t, w.ask("eth_getTransactionByHash", tx.Hash()))
			require.LessOrEqual(t, len(w.pool.Pending(now+c.lives)), 3)

			w.runUntil(now + c.lives + 1)
			require.ErrorContains(t, w.fails("eth_getTransactionReceipt", tx.Hash()), "was dropped")
			require.Zero(t, w.forwarded(), "in the mempool it could run alone")
		})
	}
}

func TestRenewalsEnd(t *testing.T) {
	t.Run("with a replacement", func(t *testing.T) {
		w, tx := gapped(t, engine.Tried{}, "")
		w.runUntil(now + 2*renewedLifetime)
		replacement := newTx(1, 200)
		require.NoError(t, w.send(replacement))
		for range 2 {
			require.False(t, w.waits(tx))
			require.True(t, w.waits(replacement))
			w.runUntil(w.pool.Slot() + 2*renewedLifetime)
		}
	})
	t.Run("once it proves remote", func(t *testing.T) {
		w, tx := gapped(t, engine.Tried{}, "")
		bracket := fees.Alone(fees.Measured{})
		bracket.Txs = make([]fees.Measured, sequence.BracketJoins+1)
		w.pool.AttachMeasure(w.pool.Pending(now)[0].Hash, bracket)
		w.runUntil(now + renewedLifetime + 1)
		require.False(t, w.waits(tx))
	})
}

func TestRenewalsOutlastARestart(t *testing.T) {
	dir := t.TempDir()
	before, tx := gapped(t, engine.Tried{}, dir)
	before.gateway.Stop()
	restart := func() *world {
		after := newWorld(t, func(c *Config) { c.MeasureAgain, c.Dir, c.Pool, c.Sequencer = 0, dir, before.pool, before })
		after.pool = before.pool
		return after
	}
	after := restart()
	after.runUntil(now + 2*renewedLifetime)
	require.True(t, after.waits(tx))

	require.NoError(t, os.WriteFile(filepath.Join(dir, "renewals-901.json"), []byte("[{"), 0o600))
	after = restart()
	after.runUntil(now + 3*renewedLifetime + 1)
	require.ErrorContains(t, after.fails("eth_getTransactionReceipt", tx.Hash()), "was dropped", "a damaged file stops no gateway")
}
