package engine_test

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// A refill names the ledger's final block, which is older than the labels of an engine that has kept them.
func TestSetHeadKeepsLaterLabels(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx := ctxFor(t)
		labels := func() (out []common.Hash) {
			for _, label := range []string{"safe", "finalized"} {
				var block struct{ Hash common.Hash }
				require.NoError(t, r.call(&block, "eth_getBlockByNumber", label, false))
				out = append(out, block.Hash)
			}
			return out
		}
		one := r.seal(r.open()).ExecutionPayload.BlockHash
		two := r.seal(r.open()).ExecutionPayload.BlockHash
		fork := r.openOn(r.e, r.head(), enginetest.Deposit(1, to(1), 1, nil))
		three := r.seal(r.open()).ExecutionPayload.BlockHash

		_, err := engine.Finalized(ctx, r.e)
		require.ErrorIs(t, err, engine.ErrNotFound)
		require.NoError(t, r.e.SetHead(ctx, three, one, one))
		require.Equal(t, []common.Hash{one, one}, labels(), "it had none")
		require.NoError(t, r.e.SetHead(ctx, three, three, two))
		require.NoError(t, r.e.SetHead(ctx, three, one, one))
		require.Equal(t, []common.Hash{three, two}, labels())
		final, err := engine.Finalized(ctx, r.e)
		require.NoError(t, err)
		require.Equal(t, two, final.Hash)

		other := r.seal(fork).ExecutionPayload.BlockHash
		require.NoError(t, r.e.SetHead(ctx, other, two, two))
		require.Equal(t, []common.Hash{two, two}, labels(), "the safe block has left the chain")
	})
}
