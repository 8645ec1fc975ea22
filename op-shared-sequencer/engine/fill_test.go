package engine_test

import (
	"encoding/binary"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
)

// poolFollowsABlock is for op-reth, whose pool learns of Lagoon only from a block after the genesis.
func (r *rig) poolFollowsABlock() {
	if !r.process {
		return
	}
	r.addToPool(r.chain.Transfer(19, 0, to(19)))
	s := r.open()
	_, _, err := s.Fill(ctxFor(r.t), engine.FillOptions{})
	require.NoError(r.t, err)
	r.seal(s)
	wait.Until(r.t, func() bool {
		var pool struct{ Pending hexutil.Uint64 }
		require.NoError(r.t, r.call(&pool, "txpool_status"))
		return pool.Pending == 0
	}, "the pool to drop the block's transaction")
}

func TestFill(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx := ctxFor(t)
		skipped, interop := r.chain.Transfer(1, 0, to(2)), r.chain.Interop(2, 0, to(3))
		skip := []common.Hash{enginetest.Decode(t, skipped).Hash()}
		r.poolFollowsABlock()
		r.addToPool(
			r.chain.Transfer(0, 0, to(1)), r.chain.Transfer(0, 1, to(1)),
			skipped, r.chain.Transfer(1, 1, to(2)),
			interop, r.chain.Transfer(2, 1, to(3)),
		)
		r.step("a session without the pool takes nothing", func(t *testing.T) {
			attrs := r.chain.Attributes(r.head())
			attrs.NoTxPool = true
			closed, err := r.e.Open(ctx, r.head().ID(), attrs)
			require.NoError(t, err)
			res, _, err := closed.Fill(ctx, engine.FillOptions{})
			require.NoError(t, err)
			require.Empty(t, res)
			require.NoError(t, closed.Discard(ctx))
		})
		r.step("bytes for one transfer", func(t *testing.T) {
			s, first := r.open(), r.chain.Transfer(0, 0, to(1))
			opts := engine.FillOptions{MaxBytes: uint64(len(first) - 1), MaxTime: time.Minute, Skip: skip}
			res, _, err := s.Fill(ctx, opts)
			require.NoError(t, err)
			require.Empty(t, res)
			opts.MaxBytes++
			res, _, err = s.Fill(ctx, opts)
			require.NoError(t, err)
			require.Len(t, res, 1)
			require.Equal(t, first, res[0].Raw)
			opts.MaxBytes = 0
			res, _, err = s.Fill(ctx, opts)
			require.NoError(t, err)
			require.NotEmpty(t, res, "the bound ends with its call")
			require.NoError(t, s.Discard(ctx))
		})
		r.step("a target of gas", func(t *testing.T) {
			for target, want := range map[engine.FillTarget]int{
				{Gas: 1, MaxTime: time.Minute}:                       1, // a transaction above the target is not passed over
				{Gas: params.TxGas, MaxTime: time.Minute}:            1,
				{Gas: params.TxGas + 1, MaxTime: time.Minute}:        2,
				{Gas: 1, MinTime: time.Minute, MaxTime: time.Minute}: 4,
			} {
				s := r.open()
				res, _, err := s.Fill(ctx, engine.FillOptions{MaxGas: 10 * params.TxGas, MaxTime: time.Nanosecond, Target: target})
				require.NoError(t, err)
				require.Len(t, res, want, "%+v", target)
				res, _, err = s.Fill(ctx, engine.FillOptions{})
				require.NoError(t, err)
				require.Len(t, res, 4-want, "the target ends with its call")
				require.NoError(t, s.Discard(ctx))
			}
		})
		r.step("its time has passed before its first transaction", func(t *testing.T) {
			for minRun, want := range map[time.Duration]int{0: 1, time.Minute: 4} {
				for _, target := range []engine.FillTarget{{}, {Gas: 1, MaxTime: time.Minute}} {
					if minRun == 0 && target.Gas == 0 { // the wire's millisecond may hold more
						continue
					}
					s := r.open()
					res, _, err := s.Fill(ctx, engine.FillOptions{MaxTime: time.Nanosecond, Target: target, MinRun: minRun, Patience: time.Minute})
					require.NoError(t, err)
					require.Len(t, res, want, "%v, %+v", minRun, target)
					require.NoError(t, s.Discard(ctx))
				}
			}
		})
		s := r.open()
		r.step("gas for one transfer", func(t *testing.T) {
			res, _, err := s.Fill(ctx, engine.FillOptions{MaxGas: params.TxGas, MaxTime: time.Minute, Skip: skip})
			require.NoError(t, err)
			require.Len(t, res, 1)
			require.Equal(t, r.chain.Transfer(0, 0, to(1)), res[0].Raw)
			require.True(t, res[0].Succeeded())
			require.Equal(t, params.TxGas, res[0].GasUsed)
		})
		r.step("skipped and interop transactions stay out, with later ones of their senders", func(t *testing.T) {
			res, _, err := s.Fill(ctx, engine.FillOptions{Skip: skip})
			require.NoError(t, err)
			require.Len(t, res, 1)
			require.Equal(t, r.chain.Transfer(0, 1, to(1)), res[0].Raw)
		})
		r.step("a time below the wire's millisecond", func(t *testing.T) {
			res, _, err := s.Fill(ctx, engine.FillOptions{MaxTime: time.Nanosecond * 1500})
			require.NoError(t, err)
			require.LessOrEqual(t, len(res), 2)
		})
		r.step("only a fill that may execute messages has a savepoint", func(t *testing.T) {
			_, before, err := s.Fill(ctx, engine.FillOptions{Interop: true, Skip: append(slices.Clone(skip), enginetest.Decode(t, interop).Hash())})
			require.NoError(t, err)
			require.Nil(t, before)
			was, err := s.Result(ctx)
			require.NoError(t, err)
			res, before, err := s.Fill(ctx, engine.FillOptions{Interop: true, Skip: skip})
			require.NoError(t, err)
			require.Len(t, res, 2)
			require.NotNil(t, before)
			require.NoError(t, s.Rollback(ctx, *before))
			is, err := s.Result(ctx)
			require.NoError(t, err)
			require.Equal(t, was, is)
		})
		r.step("the block", func(t *testing.T) {
			p := r.seal(s)
			require.GreaterOrEqual(t, len(p.ExecutionPayload.Transactions), 3)
			hash, ok := p.CheckBlockHash()
			require.True(t, ok, "sealed as %s, is %s", p.ExecutionPayload.BlockHash, hash)
			require.Zero(t, r.account(r.open(), to(3)).Balance.Int64())
		})
	})
}

func TestFillOrder(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		began := time.Unix(1_700_000_000, 0)
		recipient := to(1)
		var arrived, byTip []common.Hash
		for i, tip := range []int64{1, 3, 2} { // in the order they arrive
			tx := r.chain.Tx(i, &types.DynamicFeeTx{To: &recipient, Gas: params.TxGas, GasFeeCap: big.NewInt(params.GWei), GasTipCap: big.NewInt(tip)})
			tx.SetTime(began.Add(time.Duration(i)))
			r.submit(tx)
			arrived = append(arrived, tx.Hash())
		}
		byTip = []common.Hash{arrived[1], arrived[2], arrived[0]}
		for order, want := range map[engine.Order][]common.Hash{"": byTip, engine.Priority: byTip, engine.FCFS: arrived} {
			s := r.open()
			res, _, err := s.Fill(ctxFor(t), engine.FillOptions{Order: order})
			require.NoError(t, err)
			var got []common.Hash
			for i := range res {
				got = append(got, res[i].Hash)
			}
			require.Equal(t, want, got, "order %q", order)
			require.NoError(t, s.Discard(ctxFor(t)))
		}
		s := r.open()
		_, _, err := s.Fill(ctxFor(t), engine.FillOptions{Order: "lifo"})
		require.ErrorContains(t, err, `unknown order "lifo"`)
		require.True(t, r.execute(s, false, r.chain.Transfer(5, 0, to(1)))[0].Succeeded(), "the session goes on")
	})
}

// The pool follows the head with a delay. A fill waits for it.
func TestFillWaitsForPool(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		for slot := range uint64(10) {
			r.addToPool(r.chain.Transfer(0, slot, to(1)))
			s := r.open()
			res, _, err := s.Fill(ctxFor(t), engine.FillOptions{MaxTime: time.Minute})
			require.NoError(t, err)
			require.Len(t, res, 1)
			r.seal(s)
		}
		r.step("the session stays usable if the pool has passed its parent already", func(t *testing.T) {
			if r.local() {
				differs(t, "A fill on a block below the head")
				return
			}
			parent, err := r.e.Block(ctxFor(t), 5)
			require.NoError(t, err)
			s := r.openOn(r.e, parent)
			_, _, err = s.Fill(ctxFor(t), engine.FillOptions{MaxTime: 5 * time.Millisecond})
			require.ErrorIs(t, err, engine.ErrPoolBehind)
			require.True(t, r.execute(s, false, r.chain.Transfer(1, 0, to(1)))[0].Succeeded())
		})
	})
}

// A reorg returns a marked transaction to no pool, so it neither runs alone nor holds its sender's nonce.
func TestPoolTakesNoMarkedTransaction(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		marked := r.chain.Tx(0, &types.DynamicFeeTx{To: new(to(1)), Gas: 30_000, AccessList: types.AccessList{{Address: mark.Address}}})
		raw, err := marked.MarshalBinary()
		require.NoError(t, err)
		fork, plain, s := r.head(), r.chain.Transfer(1, 0, to(1)), r.open()
		require.True(t, r.execute(s, true, raw, plain)[0].Succeeded(), "its bundle runs it")
		r.seal(s)
		r.addToPool(r.chain.Transfer(2, 0, to(1))) // by then the pool has the new head
		r.seal(r.openOn(r.e, fork))

		wait.Until(t, func() bool {
			txs, err := r.executable()
			return err == nil && len(txs) > 1
		}, "the plain one returns")
		res, _, err := r.open().Fill(ctxFor(t), engine.FillOptions{MaxTime: time.Minute})
		require.NoError(t, err)
		require.False(t, slices.ContainsFunc(res, func(tx engine.TxResult) bool { return tx.Hash == marked.Hash() }))
		if _, unpatched := r.e.(*stock.Engine); !unpatched {
			require.ErrorContains(t, r.call(nil, "eth_sendRawTransaction", hexutil.Bytes(raw)), "marked for a bundle")
		}
	})
}

// The transactions only compute, for far longer than a report takes. Their order is that of one pass over the pool.
func TestFillReportsItsProgress(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		const rounds = 1_000_000
		blake2 := common.BytesToAddress([]byte{9})
		input := append(binary.BigEndian.AppendUint32(nil, rounds), make([]byte, 209)...)
		var sent, reported [][]byte
		for nonce := range uint64(25) {
			sent = append(sent, r.chain.Call(0, nonce, blake2, input, rounds+50_000))
		}
		r.addToPool(sent...)
		results, _, err := r.open().Fill(ctxFor(t), engine.FillOptions{Progress: func(txs [][]byte) { reported = append(reported, txs...) }})
		require.NoError(t, err)
		require.Len(t, results, len(sent))
		require.NotEmpty(t, reported)
		require.Equal(t, sent[:len(reported)], reported)
	})
}
