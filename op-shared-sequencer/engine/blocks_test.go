package engine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/trie"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A block is sealed and stored by one engine, and executed by another. Both have the same block afterwards.
func TestSealAndStore(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx, genesis := ctxFor(t), r.head()
		other := newRig(t, r.chain, r.front)
		s := r.open(enginetest.Deposit(1, enginetest.Log, 5, []byte("deposit")))
		results := append([]engine.TxResult{}, s.Forced()...)
		results = append(results, r.execute(s, false,
			r.chain.Call(0, 0, enginetest.Log, []byte("hi"), 100_000),
			r.chain.Call(1, 0, enginetest.Fail, nil, 100_000))...)
		commitment := r.result(s)
		payload, err := s.Seal(ctx)
		require.NoError(t, err)
		p := payload.ExecutionPayload

		r.step("the payload has what the session has reported", func(t *testing.T) {
			require.Equal(t, sequence.Result{
				Chain: r.chain.ID, Transactions: uint64(len(p.Transactions)),
				GasUsed: uint64(p.GasUsed), ReceiptsRoot: common.Hash(p.ReceiptsRoot),
			}, commitment)
			for i, res := range results {
				require.Equal(t, []byte(p.Transactions[i]), res.Raw)
			}
			_, ok := payload.CheckBlockHash()
			require.True(t, ok)
		})
		want := engine.BlockInfo{Hash: p.BlockHash, Number: 1, ParentHash: genesis.Hash, Time: uint64(p.Timestamp)}
		r.step("insertion stores it and does not move the head", func(t *testing.T) {
			_, err := r.e.BlockByHash(ctx, p.BlockHash)
			require.ErrorIs(t, err, engine.ErrNotFound)
			require.NoError(t, r.e.Insert(ctx, p.BlockHash))
			require.NoError(t, r.e.Insert(ctx, p.BlockHash), "again")
			require.NoError(t, r.e.Import(ctx, payload), "known")
			require.Equal(t, genesis, r.head())
			_, err = r.e.Block(ctx, 1)
			require.ErrorIs(t, err, engine.ErrNotFound)
		})
		r.step("it is found before it is the head", func(t *testing.T) {
			if r.process {
				differs(t, "Blocks outside the canonical chain")
				return
			}
			got, err := r.e.BlockByHash(ctx, p.BlockHash)
			require.NoError(t, err)
			require.Equal(t, want, got)
		})
		r.step("it becomes the head", func(t *testing.T) {
			require.NoError(t, r.e.SetHead(ctx, p.BlockHash, genesis.Hash, genesis.Hash))
			require.Equal(t, want, r.head())
			got, err := r.e.Block(ctx, 1)
			require.NoError(t, err)
			require.Equal(t, want, got)
		})
		r.step("another engine executes it", func(t *testing.T) {
			require.ErrorIs(t, other.e.Insert(ctx, p.BlockHash), engine.ErrNotFound)
			require.NoError(t, other.e.Import(ctx, payload))
		})
		r.step("it is stored there before it is the head", func(t *testing.T) {
			if r.process {
				differs(t, "Blocks outside the canonical chain")
				return
			}
			requireStored(t, other.e, payload, results)
		})
		require.NoError(t, other.e.SetHead(ctx, p.BlockHash, common.Hash{}, common.Hash{}))
		for name, e := range map[string]engine.Engine{"stored where it was sealed": r.e, "stored where it was executed": other.e} {
			r.step(name, func(t *testing.T) { requireStored(t, e, payload, results) })
		}
		// Both engines build the same next block.
		a, b := r.seal(r.open()), other.seal(other.open())
		require.Equal(t, a.ExecutionPayload.BlockHash, b.ExecutionPayload.BlockHash)
	})
}

// requireStored compares a stored block, and its receipts, with the payload and with the results of its session.
func requireStored(t *testing.T, e engine.Engine, payload *eth.ExecutionPayloadEnvelope, results []engine.TxResult) {
	t.Helper()
	ctx, p := ctxFor(t), payload.ExecutionPayload
	stored, err := e.Payload(ctx, p.BlockHash)
	require.NoError(t, err)
	require.Equal(t, asJSON(t, payload), asJSON(t, stored))
	receipts, err := e.Receipts(ctx, p.BlockHash)
	require.NoError(t, err)
	require.Len(t, receipts, len(results))
	require.Equal(t, common.Hash(p.ReceiptsRoot), types.DeriveSha(receipts, trie.NewStackTrie(nil)))
	for i, res := range results {
		require.Equal(t, res.Hash, receipts[i].TxHash)
		require.Equal(t, res.Status, receipts[i].Status)
		require.Equal(t, res.GasUsed, receipts[i].GasUsed)
		require.Len(t, receipts[i].Logs, len(res.Logs))
		for j, l := range receipts[i].Logs {
			require.Equal(t, p.BlockHash, l.BlockHash)
			require.Equal(t, res.Logs[j].Index, l.Index)
			require.Equal(t, res.Logs[j].Data, l.Data)
			require.Equal(t, res.Logs[j].Topics, l.Topics)
		}
	}
}

func TestImportRefused(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx := ctxFor(t)
		require.Error(t, r.e.Import(ctx, nil))
		require.Error(t, r.e.Import(ctx, &eth.ExecutionPayloadEnvelope{}))

		builder := newRig(t, r.chain, r.front)
		first, second := builder.seal(builder.open()), builder.seal(builder.open())
		require.ErrorIs(t, r.e.Import(ctx, second), engine.ErrUnknownParent)

		bad := *first.ExecutionPayload
		bad.StateRoot = eth.Bytes32{1}
		spoilt := &eth.ExecutionPayloadEnvelope{ParentBeaconBlockRoot: first.ParentBeaconBlockRoot, ExecutionPayload: &bad}
		require.ErrorIs(t, r.e.Import(ctx, spoilt), engine.ErrInvalidBlock, "wrong hash")
		bad.BlockHash, _ = spoilt.CheckBlockHash()
		require.ErrorIs(t, r.e.Import(ctx, spoilt), engine.ErrInvalidBlock, "wrong state root")

		require.NoError(t, r.e.Import(ctx, first))
		require.NoError(t, r.e.Import(ctx, second))
	})
}

func TestSetHead(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx, genesis := ctxFor(t), r.head()
		none := common.Hash{}
		r.step("a block that is not stored", func(t *testing.T) {
			require.ErrorIs(t, r.e.SetHead(ctx, none, none, none), engine.ErrNotFound)
			require.ErrorIs(t, r.e.SetHead(ctx, common.Hash{7}, none, none), engine.ErrNotFound)
		})

		// Two blocks on genesis, and one more on the first.
		a := r.open()
		b := r.openOn(r.e, genesis, enginetest.Deposit(1, to(1), 1, nil))
		first := r.seal(a).ExecutionPayload.ID()
		second := r.seal(r.open()).ExecutionPayload.ID()
		require.Equal(t, second, r.head().ID())
		r.step("an unknown safe block", func(t *testing.T) {
			require.Error(t, r.e.SetHead(ctx, second.Hash, common.Hash{7}, none))
		})
		r.step("an ancestor does not move the head", func(t *testing.T) {
			require.NoError(t, r.e.SetHead(ctx, first.Hash, none, none))
			require.Equal(t, second, r.head().ID())
		})
		r.step("another branch", func(t *testing.T) {
			side := r.seal(b).ExecutionPayload.ID()
			require.Equal(t, side, r.head().ID())
			_, err := r.e.Block(ctx, 2)
			require.ErrorIs(t, err, engine.ErrNotFound)
		})
		r.step("the first branch is still stored", func(t *testing.T) {
			if r.process {
				differs(t, "Blocks outside the canonical chain")
				return
			}
			info, err := r.e.BlockByHash(ctx, second.Hash)
			require.NoError(t, err)
			require.Equal(t, second, info.ID())
		})
		r.step("back to the first branch", func(t *testing.T) {
			require.NoError(t, r.e.SetHead(ctx, second.Hash, genesis.Hash, genesis.Hash))
			require.Equal(t, second, r.head().ID())
		})
	})
}

func TestReads(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx, genesis := ctxFor(t), r.head()
		got, err := r.e.Block(ctx, 0)
		require.NoError(t, err)
		require.Equal(t, genesis, got)
		require.Equal(t, enginetest.GenesisTime, got.Time)
		receipts, err := r.e.Receipts(ctx, genesis.Hash)
		require.NoError(t, err)
		require.Empty(t, receipts)
		p, err := r.e.Payload(ctx, genesis.Hash)
		require.NoError(t, err)
		require.Equal(t, genesis.ID(), p.ExecutionPayload.ID())

		_, err = r.e.Block(ctx, 1)
		require.ErrorIs(t, err, engine.ErrNotFound)
		_, err = r.e.BlockByHash(ctx, common.Hash{1})
		require.ErrorIs(t, err, engine.ErrNotFound)
		_, err = r.e.Payload(ctx, common.Hash{1})
		require.ErrorIs(t, err, engine.ErrNotFound)
		_, err = r.e.Receipts(ctx, common.Hash{1})
		require.ErrorIs(t, err, engine.ErrNotFound)
		require.ErrorIs(t, r.e.Insert(ctx, common.Hash{1}), engine.ErrNotFound)
		require.NoError(t, r.e.Insert(ctx, genesis.Hash), "stored")
	})
}
