package mends

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// A verifier without results names the last block before interop as cross-safe.
func TestResetKeepsTheHistory(t *testing.T) {
	r := newRestarted(t)
	r.host.safe = rollup.VerifierHead{Source: rollup.VerifierHeadAnchor}
	r.reset()
	l1, _, err := r.db.L1AtSafeHead(t.Context(), wasFinalized)
	require.NoError(t, err)
	require.EqualValues(t, wasFinalized/perL1, l1.Number)
}

// The SafeDB ends at block 30, and another op-node has finalized block 50.
func TestGapIsRefused(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(*restarted)
		lastKnown uint64
	}{
		"L1 is as it was":                {func(*restarted) {}, 30},
		"L1 has replaced its last batch": {func(r *restarted) { r.l1.chain.set(3, 100) }, 20},
		"and fails for a while":          {func(r *restarted) { r.l1.chain.set(3, 100); r.l1.failures = 3 }, 20},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRestarted(t)
			require.NoError(t, r.db.SafeHeadReset(l2Block(30)))
			r.l2.labels[eth.Finalized] = 50
			tt.meanwhile(r)
			r.reset()
			require.NoError(t, r.db.SafeHeadUpdated(l2Block(60), r.l1.chain.block(6).ID()))
			for range 2 {
				for block := uint64(1); block <= wasSafe; block++ {
					l1, _, err := r.db.L1AtSafeHead(t.Context(), block)
					if tt.lastKnown < block && block <= 50 {
						require.ErrorIs(t, err, safedb.ErrGap, block)
						continue
					}
					require.NoError(t, err, block)
					require.Equal(t, (block+perL1-1)/perL1, l1.Number)
				}
				r.host.verifiedAt = r.l1.chain.block(9).ID()
				r.restart()
				r.reset()
				r.has(wasSafe, 50)
			}
		})
	}
}
