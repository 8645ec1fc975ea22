package stream

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A batch makes more bundles safe than the queues hold, and than the pool remembers for long.
func TestLargeBatchEndsNoSubscription(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const count = 400
		f := New(Config{Queue: 100, Backlog: 100}, NoMetrics{}, testflags.Log(t))
		defer f.Close()
		p := bundlepool.New(bundlepool.Config{Chains: []sequence.ChainID{901}, MaxRecent: 40, MaxFinished: 50, Watcher: f}, testflags.Log(t))
		f.Watch(p)
		key, err := crypto.GenerateKey()
		require.NoError(t, err)
		for n := range uint64(count) {
			raw := enginefake.Tx(key, 901, n)
			hash, err := p.Add(&sequence.Bundle{Items: []sequence.BundleItem{{Chain: 901, Transaction: raw}}, Expiry: count})
			require.NoError(t, err)
			items := []bundlepool.ItemResult{{Chain: 901, TxHash: enginefake.Hash(raw), BlockNumber: n, Status: 1}}
			require.NoError(t, p.Done(hash, bundlepool.Outcome{Kind: bundlepool.Execute, Result: bundlepool.BundleResult{Slot: sequence.Slot(n), Items: items}}))
			time.Sleep(time.Second)
		}
		require.NoError(t, p.Save(filepath.Join(t.TempDir(), "bundles")))
		s, err := f.Subscribe("")
		require.NoError(t, err)
		p.Settled(901, count)
		p.Advance(1)
		for range count {
			time.Sleep(100 * time.Microsecond)
			e, open := <-s.Events()
			require.True(t, open, "the subscription has ended")
			require.Equal(t, bundlepool.Safe, e.Bundle.State)
		}
	})
}
