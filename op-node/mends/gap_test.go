package mends

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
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

// The SafeDB ends at block 30, from L1 block 3. L1 has replaced that block, and has the batch in block 5. Another op-node has finalized
// block 30, and no later one.
func TestOrphanedRecordWithoutAGap(t *testing.T) {
	r := newRestarted(t)
	require.NoError(t, r.db.SafeHeadReset(l2Block(30)))
	r.l1.chain.set(3, 100)
	r.l2.labels[eth.Finalized] = 30
	r.reset()
	_, _, err := r.db.L1AtSafeHead(t.Context(), 30)
	require.ErrorIs(t, err, safedb.ErrGap)

	require.NoError(t, r.db.Merge([]safedb.Record{
		{L1Block: r.l1.chain.block(2).ID(), SafeHead: l2Block(20).ID()},
		{L1Block: r.l1.chain.block(5).ID(), SafeHead: l2Block(30).ID()},
	}))
	l1, _, err := r.db.L1AtSafeHead(t.Context(), 30)
	require.NoError(t, err)
	require.Equal(t, r.l1.chain.block(5).ID(), l1)
}

// While the node is stopped, L1 replaces its blocks from any height, and another op-node finalizes any block.
func TestNoOrphanSurvivesAStart(t *testing.T) {
	for _, seed := range testflags.Seeds(40) {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		r := newRestarted(t)
		require.NoError(t, r.db.SafeHeadReset(l2Block(wasFinalized+rng.Uint64N(40))))
		fork := 3 + rng.Uint64N(5)
		r.l1.chain.set(fork, 100)
		r.l1.failures = rng.IntN(3)
		r.l2.labels[eth.Finalized] = wasFinalized + rng.Uint64N(wasSafe-wasFinalized)
		r.reset()
		for block := uint64(1); block <= wasLocalSafe; block++ {
			l1, _, err := r.db.L1AtSafeHead(t.Context(), block)
			if err == nil || block <= wasFinalized {
				require.Equal(t, r.l1.chain.block(l1.Number).ID(), l1, "seed %d, block %d: %v", seed, block, err)
			}
		}
	}
}
