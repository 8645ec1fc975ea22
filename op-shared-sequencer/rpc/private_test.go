package rpc

import (
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// Whoever knows a bundle's hash gets its transactions only once blocks have shown them.
func TestBundleIsPrivateUntilItHasRun(t *testing.T) {
	raw := signed(t, chainA, 0)
	ran := bundlepool.BundleResult{Slot: now, Items: []bundlepool.ItemResult{{Chain: chainA, TxHash: crypto.Keccak256Hash(raw), BlockNumber: 5, Status: 1}}}
	failed := bundlepool.BundleResult{Slot: now, Failed: &bundlepool.Failure{Chain: chainA, Reason: "reverted"}}
	for _, state := range []bundlepool.State{bundlepool.Pending, bundlepool.Failed, bundlepool.Expired, bundlepool.Executed, bundlepool.Safe} {
		e, in := newEnv(t), args(Transaction(chainA, raw))
		sent, err := e.client.SendBundle(t.Context(), in)
		require.NoError(t, err)
		switch state {
		case bundlepool.Failed:
			require.NoError(t, e.pool.Done(sent.BundleHash, bundlepool.Outcome{Kind: bundlepool.Fail, Result: failed}))
		case bundlepool.Expired:
			e.pool.Advance(now + 100)
		case bundlepool.Executed, bundlepool.Safe:
			require.NoError(t, e.pool.Done(sent.BundleHash, bundlepool.Outcome{Kind: bundlepool.Execute, Result: ran}))
		}
		if state == bundlepool.Safe {
			e.pool.Settled(chainA, 5)
		}
		status, err := e.client.BundleStatus(t.Context(), sent.BundleHash)
		require.NoError(t, err)
		require.Equal(t, state, status.State)

		b, err := e.client.Bundle(t.Context(), sent.BundleHash)
		if len(status.Items) > 0 {
			require.NoError(t, err)
			require.Equal(t, in.Items, b.Items)
		} else {
			require.Equal(t, CodeUnavailable, ErrorCode(err), state)
			require.ErrorContains(t, err, "stays private")
		}
	}
}
