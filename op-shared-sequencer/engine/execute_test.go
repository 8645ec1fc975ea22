package engine_test

import (
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

func TestExecute(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		s := r.open(enginetest.Deposit(1, enginetest.Log, 1, []byte("deposit")))
		require.Empty(t, r.execute(s, false))

		txs := [][]byte{
			r.chain.Transfer(0, 0, to(1)),
			r.chain.Call(0, 1, enginetest.Log, []byte("first"), 100_000),
			r.chain.Call(1, 0, enginetest.Fail, []byte("because"), 100_000),
			r.chain.Call(1, 1, enginetest.Echo, []byte("echo"), 100_000),
			r.chain.Call(0, 2, enginetest.Log, []byte("second"), 100_000),
		}
		res := r.execute(s, false, txs...)
		require.Len(t, res, len(txs))
		for i := range res {
			require.NoError(t, res[i].Err)
			require.Equal(t, txs[i], res[i].Raw)
			require.Equal(t, enginetest.Decode(t, txs[i]).Hash(), res[i].Hash)
			require.Equal(t, i != 2, res[i].Succeeded(), "transaction %d", i)
		}
		require.Equal(t, params.TxGas, res[0].GasUsed)
		require.Empty(t, res[0].Logs)
		require.Equal(t, []byte("because"), res[2].ReturnData)
		require.True(t, res[2].Included())
		require.Equal(t, []byte("echo"), res[3].ReturnData)

		for i, want := range map[int]string{1: "first", 4: "second"} {
			require.Len(t, res[i].Logs, 1)
			l := res[i].Logs[0]
			require.Equal(t, []byte(want), l.Data)
			require.Equal(t, enginetest.Log, l.Address)
			require.Equal(t, []common.Hash{enginetest.LogTopic}, l.Topics)
			require.Equal(t, uint64(1), l.BlockNumber)
			require.Equal(t, res[i].Hash, l.TxHash)
		}
		// The deposit's log has index 0.
		require.EqualValues(t, 1, res[1].Logs[0].Index)
		require.EqualValues(t, 2, res[4].Logs[0].Index)

		require.EqualValues(t, 1, r.account(s, to(1)).Balance.Int64())
		require.EqualValues(t, 3, r.account(s, r.chain.Accounts[0].Addr).Nonce)
		none := r.account(s, to(99))
		require.Zero(t, none.Nonce)
		require.Zero(t, none.Balance.Sign())
	})
}

func TestExecuteStops(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		s := r.open()
		good := func(nonce uint64) []byte { return r.chain.Transfer(0, nonce, to(1)) }
		garbage := []byte{0x02, 0xff}
		r.step("at a transaction that cannot be included", func(t *testing.T) {
			res := r.execute(s, false, good(0), r.chain.Transfer(1, 7, to(1)), good(1))
			require.Len(t, res, 2)
			require.True(t, res[0].Succeeded())
			require.ErrorContains(t, res[1].Err, "nonce too high")
			require.False(t, res[1].Included())
		})
		r.step("at malformed bytes at the start", func(t *testing.T) {
			res := r.execute(s, false, garbage, good(1))
			require.Len(t, res, 1)
			require.ErrorContains(t, res[0].Err, "malformed transaction")
			require.Equal(t, garbage, res[0].Raw)
		})
		r.step("at malformed bytes in the middle", func(t *testing.T) {
			res := r.execute(s, false, good(1), nil, good(2))
			require.Len(t, res, 2)
			require.True(t, res[0].Succeeded())
			require.Error(t, res[1].Err)
		})
		r.step("at a transaction before malformed bytes", func(t *testing.T) {
			res := r.execute(s, false, good(9), garbage)
			require.Len(t, res, 1)
			require.ErrorContains(t, res[0].Err, "nonce too high")
		})
		r.step("at a deposit, which only attributes may have", func(t *testing.T) {
			res := r.execute(s, false, enginetest.Deposit(3, to(1), 1, nil))
			require.Len(t, res, 1)
			require.Error(t, res[0].Err)
		})
		require.EqualValues(t, 2, r.account(s, r.chain.Accounts[0].Addr).Nonce)
		require.EqualValues(t, 3, r.result(s).Transactions)
	})
}

// The pool may have a transaction with a condition that its sender has set at this operator. The hash does not
// cover the condition, so it does not count for a transaction that the operators have agreed on.
func TestExecuteIgnoresPoolConditions(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		raw := r.chain.Transfer(0, 0, to(1))
		tx := enginetest.Decode(t, raw)
		over := uint64(1) // long ago
		tx.SetConditional(&types.TransactionConditional{TimestampMax: &over})
		other := r.chain.Transfer(1, 0, to(1))
		r.submit(tx, enginetest.Decode(t, other))
		if !r.process { // no RPC takes a condition that has failed
			require.NotNil(t, r.node.Backend().TxPool().Get(tx.Hash()).Conditional())
		}
		res := r.execute(r.open(), false, raw, other)
		require.Len(t, res, 2)
		for i, raw := range [][]byte{raw, other} {
			require.NoError(t, res[i].Err)
			require.Equal(t, types.ReceiptStatusSuccessful, res[i].Status)
			require.Equal(t, raw, res[i].Raw)
		}
	})
}

// Include applies the limits that the operator has set for the blocks of its engine. Execute does not, because
// it also runs what other operators have chosen.
func TestInclude(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		s, ctx := r.open(), ctxFor(t)
		include := func(t *testing.T, raw []byte) engine.TxResult {
			t.Helper()
			res, err := s.Include(ctx, raw)
			require.NoError(t, err)
			require.Equal(t, raw, res.Raw)
			return res
		}
		noise := make([]byte, 600) // that does not compress
		for i := range noise {
			noise[i] = byte(i * i >> 3)
		}
		large := func(nonce uint64) []byte { return r.chain.Call(0, nonce, enginetest.Echo, noise, 100_000) }

		r.step("without limits", func(t *testing.T) {
			res := include(t, r.chain.Call(0, 0, enginetest.Fail, []byte("because"), 100_000))
			require.True(t, res.Included())
			require.False(t, res.Succeeded())
			require.Equal(t, []byte("because"), res.ReturnData)
			require.Len(t, include(t, r.chain.Call(0, 1, enginetest.Log, []byte("x"), 100_000)).Logs, 1)
			require.ErrorContains(t, include(t, []byte{2, 0xff}).Err, "malformed transaction")
			require.ErrorContains(t, include(t, r.chain.Transfer(0, 9, to(1))).Err, "nonce too high")
		})
		setMaxDASize := r.node.Backend().Miner().SetMaxDASize
		if e, ok := r.e.(interface{ SetMaxDASize(tx, block *big.Int) }); ok { // it builds the blocks itself
			setMaxDASize = e.SetMaxDASize
		}
		r.step("with a limit on the size", func(t *testing.T) {
			setMaxDASize(big.NewInt(300), nil)
			res := include(t, large(2))
			require.ErrorContains(t, res.Err, "at most 300")
			require.True(t, engine.MayFitLater(res.Err), "the limit may change")
			res = include(t, r.chain.Transfer(0, 2, to(1)))
			require.True(t, res.Succeeded())
			require.True(t, r.execute(s, false, large(3))[0].Succeeded(), "another operator's choice")
		})
		r.step("after the limit is removed", func(t *testing.T) {
			setMaxDASize(nil, nil)
			res := include(t, large(4))
			require.True(t, res.Succeeded())
		})
		r.step("while a follower throttles", func(t *testing.T) {
			require.NoError(t, engine.Throttle(t.Context(), r.e, 300, 0, time.Hour))
			require.ErrorContains(t, include(t, large(5)).Err, "at most 300")
			setMaxDASize(big.NewInt(200), nil)
			require.ErrorContains(t, include(t, large(5)).Err, "at most 200", "the lower limit holds")
			setMaxDASize(nil, nil)
			require.NoError(t, engine.Throttle(t.Context(), r.e, 0, 300, time.Hour))
			require.ErrorContains(t, include(t, large(5)).Err, "block has")
			require.True(t, r.execute(s, false, large(5))[0].Succeeded(), "another operator's choice")
			require.NoError(t, engine.Throttle(t.Context(), r.e, 300, 300, 0))
			require.NoError(t, include(t, large(6)).Err, "it has lapsed")
		})
		require.EqualValues(t, 8, r.result(s).Transactions)
		require.Len(t, r.seal(s).ExecutionPayload.Transactions, 8)
	})
}

func TestExecuteAtomic(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		s := r.open()
		before := r.result(s)
		sender := r.chain.Accounts[0].Addr
		good := func(nonce uint64) []byte { return r.chain.Transfer(0, nonce, to(1)) }
		for name, c := range map[string]struct {
			txs   [][]byte
			index int
			why   string
			data  string
		}{
			"reverts":         {[][]byte{good(0), r.chain.Call(1, 0, enginetest.Fail, []byte("why"), 100_000), good(1)}, 1, "reverted", "why"},
			"cannot be run":   {[][]byte{good(0), good(1), good(1)}, 2, "nonce too low", ""},
			"malformed":       {[][]byte{good(0), {3}, good(1)}, 1, "malformed", ""},
			"only malformed":  {[][]byte{{3}}, 0, "malformed", ""},
			"fails, then bad": {[][]byte{good(1), {3}}, 0, "nonce too high", ""},
		} {
			r.step(name, func(t *testing.T) {
				res := r.execute(s, true, c.txs...)
				require.Len(t, res, c.index+1)
				require.ErrorContains(t, res[c.index].Err, c.why)
				require.Equal(t, c.data, string(res[c.index].ReturnData))
				require.Equal(t, before, r.result(s))
				require.Zero(t, r.account(s, sender).Nonce)
				require.Zero(t, r.account(s, to(1)).Balance.Sign())
			})
		}
		r.step("succeeds", func(t *testing.T) {
			res := r.execute(s, true, good(0), good(1))
			require.Len(t, res, 2)
			require.NoError(t, res[1].Err)
			require.EqualValues(t, 2, r.account(s, to(1)).Balance.Int64())
		})
	})
}

// The client splits a list that is too long for one call. The results are those of a short list.
func TestLongLists(t *testing.T) {
	t.Parallel()
	r := newRig(t, enginetest.NewChain(901, 20), fronts[1].new)
	r.e.(*engine.Client).SetMaxTxs(7)
	good := func(from, n uint64) (txs [][]byte) {
		for i := range n {
			txs = append(txs, r.chain.Transfer(0, from+i, to(1)))
		}
		return txs
	}
	s := r.open()
	require.Len(t, r.execute(s, false, good(0, 20)...), 20)
	require.Len(t, r.execute(s, true, good(20, 20)...), 20)
	before := r.result(s)
	require.EqualValues(t, 41, before.Transactions)

	malformed := append(append(good(40, 9), []byte{1}), good(49, 9)...)
	r.step("atomic, with one that reverts", func(t *testing.T) {
		spoilt := append(good(40, 9), r.chain.Call(1, 0, enginetest.Fail, []byte("no"), 100_000))
		spoilt = append(spoilt, good(49, 9)...)
		res := r.execute(s, true, spoilt...)
		require.Len(t, res, 10)
		require.Error(t, res[9].Err)
		require.Equal(t, before, r.result(s))
	})
	r.step("atomic, with malformed bytes", func(t *testing.T) {
		res := r.execute(s, true, malformed...)
		require.Len(t, res, 10)
		require.ErrorContains(t, res[9].Err, "malformed")
		require.Equal(t, before, r.result(s))
	})
	r.step("not atomic, with malformed bytes", func(t *testing.T) {
		res := r.execute(s, false, malformed...)
		require.Len(t, res, 10)
		require.EqualValues(t, 50, r.result(s).Transactions)
	})
	r.step("not atomic, with one that cannot be included", func(t *testing.T) {
		res := r.execute(s, false, append(good(49, 9), good(0, 9)...)...)
		require.Len(t, res, 10)
		require.ErrorContains(t, res[9].Err, "nonce too low")
	})
}

func TestSavepoints(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx, s := ctxFor(t), r.open()
		mark := func() engine.Savepoint {
			p, err := s.Savepoint(ctx)
			require.NoError(r.t, err)
			return p
		}
		logOf := func(nonce uint64) []byte { return r.chain.Call(0, nonce, enginetest.Log, []byte("x"), 100_000) }
		empty := r.result(s)
		p0 := mark()
		r.step("a rollback also removes later savepoints", func(t *testing.T) {
			require.True(t, r.execute(s, false, logOf(0))[0].Succeeded())
			one := r.result(s)
			p1 := mark()
			r.execute(s, false, logOf(1))
			p2 := mark()
			r.execute(s, false, logOf(2))
			require.NoError(t, s.Rollback(ctx, p1))
			require.Equal(t, one, r.result(s))
			require.Error(t, s.Rollback(ctx, p2))
			require.Error(t, s.Release(ctx, p1))
		})
		r.step("log indices continue from the savepoint", func(t *testing.T) {
			res := r.execute(s, false, logOf(1))
			require.EqualValues(t, 1, res[0].Logs[0].Index)
		})
		r.step("a release keeps the changes", func(t *testing.T) {
			p3 := mark()
			r.execute(s, false, logOf(2))
			require.NoError(t, s.Release(ctx, p3))
			require.EqualValues(t, 3, r.account(s, r.chain.Accounts[0].Addr).Nonce)
		})
		r.step("after a rollback of everything the block is that of an unused session", func(t *testing.T) {
			require.NoError(t, s.Rollback(ctx, p0))
			require.Equal(t, empty, r.result(s))
			other := r.openOn(r.e, r.head())
			a, err := s.Seal(ctx)
			require.NoError(t, err)
			b, err := other.Seal(ctx)
			require.NoError(t, err)
			require.Equal(t, b.ExecutionPayload.BlockHash, a.ExecutionPayload.BlockHash)
		})
	})
}

// Conditions are compared with the header of the open block, and with the state after its transactions.
func TestCheck(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx := ctxFor(t)
		s := r.open()
		number, now, later := new(big.Int).SetUint64(s.Header().Number), s.Header().Time, s.Header().Time+1
		slot := func(addr common.Address, key, value common.Hash) types.KnownAccounts {
			return types.KnownAccounts{addr: {StorageSlots: map[common.Hash]common.Hash{key: value}}}
		}
		// Its constructor stores 5 in slot 1.
		const made = 0
		deployed := crypto.CreateAddress(r.chain.Accounts[made].Addr, 0)
		root, wrong := types.EmptyRootHash, common.Hash{1}
		for name, c := range map[string]struct {
			cond  types.TransactionConditional
			holds bool
		}{
			"nothing":   {types.TransactionConditional{}, true},
			"number":    {types.TransactionConditional{BlockNumberMin: number, BlockNumberMax: number}, true},
			"too early": {types.TransactionConditional{BlockNumberMin: new(big.Int).Add(number, common.Big1)}, false},
			"too late":  {types.TransactionConditional{BlockNumberMax: new(big.Int)}, false},
			"time":      {types.TransactionConditional{TimestampMin: &now, TimestampMax: &now}, true},
			"not yet":   {types.TransactionConditional{TimestampMin: &later}, false},
			"slot":      {types.TransactionConditional{KnownAccounts: slot(params.OptimismL2ToL1MessagePasser, common.Hash{1}, common.Hash{2})}, true},
			"other":     {types.TransactionConditional{KnownAccounts: slot(params.OptimismL2ToL1MessagePasser, common.Hash{1}, common.Hash{3})}, false},
			"root":      {types.TransactionConditional{KnownAccounts: types.KnownAccounts{to(1): {StorageRoot: &root}}}, true},
			"bad root":  {types.TransactionConditional{KnownAccounts: types.KnownAccounts{to(1): {StorageRoot: &wrong}}}, false},
			"storage":   {types.TransactionConditional{KnownAccounts: types.KnownAccounts{params.OptimismL2ToL1MessagePasser: {StorageRoot: &root}}}, false},
			"to come":   {types.TransactionConditional{KnownAccounts: slot(deployed, common.BigToHash(common.Big1), common.BigToHash(big.NewInt(5)))}, false},
		} {
			r.step(name, func(t *testing.T) {
				if err := s.Check(ctx, &c.cond); c.holds {
					require.NoError(t, err)
				} else {
					require.ErrorIs(t, err, engine.ErrCondition)
				}
			})
		}
		r.step("the storage of a contract that the block creates", func(t *testing.T) {
			create, err := r.chain.Tx(made, &types.DynamicFeeTx{Gas: 100_000, Data: []byte{0x60, 5, 0x60, 1, 0x55, 0x00}}).MarshalBinary()
			require.NoError(t, err)
			r.execute(s, false, create)
			require.NoError(t, s.Check(ctx, &types.TransactionConditional{KnownAccounts: slot(deployed, common.BigToHash(common.Big1), common.BigToHash(big.NewInt(5)))}))
		})
		require.EqualValues(t, 2, r.result(s).Transactions, "checks do not change the block")
		r.seal(s)
	})
}

// Balances has what the block has changed, and nothing of what was rolled back.
func TestBalances(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		s, ctx := r.open(enginetest.Deposit(1, to(1), 5, nil)), ctxFor(t)
		balances := func(since *engine.Savepoint) map[common.Address]*uint256.Int {
			t.Helper()
			got, err := s.Balances(ctx, since)
			require.NoError(t, err)
			for addr, balance := range got {
				require.Equal(t, r.account(s, addr).Balance, balance.ToBig(), addr)
			}
			return got
		}
		sender := r.chain.Accounts[0].Addr
		require.Contains(t, balances(nil), common.HexToAddress("0xabcd"), "the deposit mints there")
		require.NotContains(t, balances(nil), sender)
		for _, f := range s.Forced() {
			require.NotNil(t, f.DepositNonce)
			require.EqualValues(t, 1, *f.DepositVersion)
		}

		first, err := s.Savepoint(ctx)
		require.NoError(t, err)
		require.Empty(t, balances(&first))
		require.Nil(t, r.execute(s, false, r.chain.Transfer(0, 0, to(2)))[0].DepositNonce)
		second, err := s.Savepoint(ctx)
		require.NoError(t, err)
		r.execute(s, false, r.chain.Transfer(1, 0, to(3)))
		for _, addr := range []common.Address{to(3), r.chain.Accounts[1].Addr, predeploys.BaseFeeVaultAddr, predeploys.SequencerFeeVaultAddr} {
			require.Contains(t, balances(&second), addr)
		}
		require.NotContains(t, balances(&second), sender)
		require.Contains(t, balances(&first), to(3))
		require.NoError(t, s.Rollback(ctx, second))
		for _, since := range []*engine.Savepoint{&first, nil} {
			require.Contains(t, balances(since), sender)
			require.NotContains(t, balances(since), to(3))
		}
		_, err = s.Balances(ctx, &second)
		require.ErrorContains(t, err, "unknown savepoint")
		require.EqualValues(t, 3, r.result(s).Transactions, "the session goes on")
	})
}
