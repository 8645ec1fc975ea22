package engine_test

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"
)

// op-geth takes requests of 32 MiB over WebSocket, in which hex doubles a block. A slot may have 48 MiB, but voters execute
// no block beyond op-geth's own limit. So each that they agree on can be imported.
func TestLargestBlockIsImported(t *testing.T) {
	require.Less(t, 3*params.MaxBlockSize, 32<<20, "with the quotes and commas of the smallest transactions")
	eachOf(t, append([]front{{"ipc", (*rig).ipc}}, fronts...), func(t *testing.T, r *rig) {
		const size = 120_000
		var txs [][]byte
		for nonce := range uint64(params.MaxBlockSize/size + 1) {
			txs = append(txs, r.chain.Call(0, nonce, to(0), make([]byte, size), params.TxGas+10*size))
		}
		voter := r.open()
		results := r.execute(voter, false, txs...)
		require.ErrorContains(t, results[len(results)-1].Err, miner.ErrBlockSize.Error())
		block := r.seal(voter)

		other := newRig(t, r.chain, r.front)
		require.NoError(t, other.e.Import(ctxFor(t), block))
		require.NoError(t, other.e.SetHead(ctxFor(t), block.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{}))
		read, err := other.e.Payload(ctxFor(t), other.head().Hash)
		require.NoError(t, err)
		require.Len(t, read.ExecutionPayload.Transactions, len(block.ExecutionPayload.Transactions))
	})
}
