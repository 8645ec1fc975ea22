package engine_test

import (
	"encoding/json"
	"math/big"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// Contracts for probes. Those that call pass their input on.
var (
	want      = common.Address{0xb0, 1} // has no code; probes stop at it
	counter   = common.Address{0xb0, 2} // counts its calls in slot 0, and logs and returns the count
	inspector = common.Address{0xb0, 3} // returns the size of the origin's code
	stranger  = common.Address{0xb0, 4} // calls want
	indirect  = common.Address{0xb0, 5} // calls stranger
	undoer    = common.Address{0xb0, 6} // calls its caller, then reverts
	burner    = common.Address{0xb0, 7} // as asks(CALL), and then burns its gas
	looper    = common.Address{0xb0, 8} // calls Echo until its gas is gone
)

var callTypes = []vm.OpCode{vm.CALL, vm.CALLCODE, vm.DELEGATECALL, vm.STATICCALL}

// asks counts as counter does, and calls want.
func asks(op vm.OpCode) common.Address { return common.Address{0xb1, byte(op)} }

// asksInside counts and calls undoer. When that calls back, it calls want.
func asksInside(op vm.OpCode) common.Address { return common.Address{0xb2, byte(op)} }

func probeChain() *enginetest.Chain {
	chain := enginetest.NewChain(901, 3)
	deploy := func(addr common.Address, code ...[]byte) {
		chain.Genesis.Alloc[addr] = types.Account{Nonce: 1, Balance: new(big.Int), Code: slices.Concat(code...)}
	}
	push := func(addr common.Address) []byte { return append([]byte{byte(vm.PUSH20)}, addr[:]...) }
	call := func(op vm.OpCode, to []byte) []byte { // calldatacopy(0, 0, calldatasize); pop(op(gas, to, [0,] 0, calldatasize, 0, 0))
		code := common.FromHex("365f5f375f5f365f")
		if op == vm.CALL || op == vm.CALLCODE {
			code = append(code, byte(vm.PUSH0))
		}
		return slices.Concat(code, to, []byte{byte(vm.GAS), byte(op), byte(vm.POP)})
	}
	count := common.FromHex("5f54600101805f555f5260205fa0") // n := sload(0) + 1; sstore(0, n); mstore(0, n); log0(0, 32)
	returnWord := common.FromHex("60205ff3")
	deploy(counter, count, returnWord)
	deploy(inspector, common.FromHex("323b5f52"), returnWord)
	deploy(stranger, call(vm.CALL, push(want)))
	deploy(indirect, call(vm.CALL, push(stranger)))
	deploy(undoer, call(vm.CALL, []byte{byte(vm.CALLER)}), common.FromHex("5f5ffd"))
	deploy(burner, count, call(vm.CALL, push(want)), []byte{byte(vm.INVALID)})
	deploy(looper, []byte{byte(vm.JUMPDEST)}, call(vm.CALL, push(enginetest.Echo)), common.FromHex("5f56"))
	for _, op := range callTypes {
		deploy(asks(op), count, call(op, push(want)))
		outer := slices.Concat(common.FromHex("333218608057"), count, call(op, push(undoer))) // to 0x80 unless the origin calls
		deploy(asksInside(op), common.RightPadBytes(outer, 0x80), []byte{byte(vm.JUMPDEST)}, call(vm.CALL, push(want)))
	}
	fees := chain.Genesis.Alloc[types.L1BlockAddr].Storage
	fees[types.L1FeeScalarsSlot] = common.Hash{19: 100, 23: 100}
	operator := fees[types.OperatorFeeParamsSlot]
	operator[23] = 3 // scalar
	operator[31] = 7 // constant
	fees[types.OperatorFeeParamsSlot] = operator
	return chain
}

func (r *rig) probe(s engine.Session, call engine.Call) engine.Probed {
	r.t.Helper()
	p, err := engine.Probe(engine.Traced(ctxFor(r.t)), s, call)
	require.NoError(r.t, err)
	return p
}

func frameOf(t *testing.T, p engine.Probed) (f client.Frame) {
	t.Helper()
	require.NoError(t, json.Unmarshal(p.Trace, &f))
	return f
}

func TestProbe(t *testing.T) {
	t.Parallel()
	for _, f := range fronts {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, probeChain(), f.new)
			r.step("as if signed", func(t *testing.T) { probeAsIfSigned(t, r) })
			r.step("storage", func(t *testing.T) { readStorage(t, r) })
			r.step("any sender", func(t *testing.T) { probeAnySender(t, r) })
			r.step("stops", func(t *testing.T) { probeStops(t, r) })
			r.step("several calls", func(t *testing.T) { probeSeveral(t, r) })
			r.step("effects", func(t *testing.T) { probeEffects(t, r) })
			r.step("limits", func(t *testing.T) { probeLimits(t, r) })
			r.step("leaves no trace", func(t *testing.T) { probeLeavesNoTrace(t, r) })
		})
	}
}

func probeAsIfSigned(t *testing.T, r *rig) {
	s, ctx, from := r.open(), ctxFor(t), r.chain.Accounts[0].Addr
	for nonce, call := range []engine.Call{
		{To: counter},
		{To: counter, AccessList: types.AccessList{{Address: counter, StorageKeys: []common.Hash{{}}}, {Address: want}}},
		{To: enginetest.Log, Data: slices.Concat(to(1).Bytes(), to(2).Bytes(), to(3).Bytes(), to(4).Bytes(), to(5).Bytes(), to(6).Bytes())},
		{To: enginetest.Fail, Data: []byte("why")},
		{To: burner},
		{To: indirect, StopAt: want},
	} {
		call.From = from
		call.Gas = 200_000
		p := r.probe(s, call)
		before := r.account(s, from).Balance
		raw, err := r.chain.Tx(0, &types.DynamicFeeTx{
			Nonce: uint64(nonce), To: &call.To, Data: call.Data, Gas: call.Gas, AccessList: call.AccessList, GasFeeCap: s.Header().BaseFee,
		}).MarshalBinary()
		require.NoError(t, err)
		signed, err := s.Include(engine.Traced(ctx), raw)
		require.NoError(t, err)
		require.NoError(t, signed.Err)
		require.NoError(t, p.Err)
		require.False(t, p.Stopped, "only calls from To stop it")
		require.Equal(t, new(big.Int).Sub(before, r.account(s, from).Balance).String(), p.Cost.String(), "call %d", nonce)

		signed.Hash = common.Hash{}
		signed.Raw = nil
		signed.RollupFee = nil // a probe has it in its cost
		signed.Logs = slices.Clone(signed.Logs)
		for i, l := range signed.Logs {
			unsigned := *l
			unsigned.TxHash = common.Hash{}
			signed.Logs[i] = &unsigned
		}
		require.JSONEq(t, asJSON(t, signed), asJSON(t, p.TxResult), "call %d", nonce)
	}
	p, err := engine.Probe(ctx, s, engine.Call{From: from, To: counter, Gas: 100_000})
	require.NoError(t, err)
	require.Equal(t, common.Hash{31: 3}.Bytes(), p.ReturnData, "it sees the block's transactions")
	require.EqualValues(t, 3, p.Logs[0].Index)
	require.Nil(t, p.Trace)
	r.seal(s)
}

func readStorage(t *testing.T, r *rig) {
	s := r.open()
	require.True(t, r.execute(s, false, r.chain.Call(1, 0, counter, nil, 100_000))[0].Succeeded())
	keys := slices.Repeat([]common.Hash{{1}}, 150) // more than one batch
	keys[149] = common.Hash{}
	values := make([]common.Hash, len(keys))
	for _, count := range []byte{2, 3} {
		values[149] = common.Hash{31: count}
		got, err := engine.Storage(ctxFor(t), r.e, counter, keys)
		require.NoError(t, err)
		require.Equal(t, values, got)
		if count == 2 {
			r.seal(s)
		}
	}
	got, err := engine.Storage(ctxFor(t), r.e, want, keys[:1])
	require.NoError(t, err)
	require.Equal(t, []common.Hash{{}}, got)
}

func probeAnySender(t *testing.T, r *rig) {
	s := r.open()
	for _, from := range []common.Address{{}, to(9), counter} {
		p := r.probe(s, engine.Call{From: from, To: inspector, Gas: 100_000})
		require.True(t, p.Succeeded(), p.Err)
		require.Equal(t, make([]byte, 32), p.ReturnData)
		require.Positive(t, p.Cost.Sign())
	}
	require.True(t, r.execute(s, false, r.chain.Call(1, 1, counter, nil, 100_000))[0].Succeeded())
	require.Len(t, r.probe(s, engine.Call{To: counter, Gas: 100_000}).Logs, 1, "the sender has its code again")
	r.seal(s)
}

func probeStops(t *testing.T, r *rig) {
	s := r.open()
	input := append(make([]byte, 2000), 1) // more than a trace keeps
	stop := func(at common.Address, depth int) engine.Probed {
		p := r.probe(s, engine.Call{From: to(9), To: at, Data: input, Gas: 1_000_000, StopAt: want})
		require.NoError(t, p.Err)
		require.True(t, p.Stopped)
		require.Equal(t, input, p.Input)
		require.Nil(t, p.Cost)
		require.Empty(t, p.Logs)
		f := frameOf(t, p)
		require.EqualValues(t, 1_000_000-p.GasUsed, f.Gas-f.GasUsed)
		for range depth {
			require.Empty(t, f.Error)
			require.Len(t, f.Calls, 1)
			require.Less(t, f.Calls[0].GasUsed, f.GasUsed)
			f = f.Calls[0]
		}
		require.Equal(t, want, f.To)
		return p
	}
	whole := func(at common.Address) uint64 {
		p := r.probe(s, engine.Call{From: to(9), To: at, Data: input, Gas: 1_000_000})
		require.True(t, p.Succeeded())
		return p.GasUsed
	}
	for _, op := range callTypes {
		require.Equal(t, whole(asks(op))-2, stop(asks(op), 1).GasUsed, "%s: a POP follows", op)
	}
	for _, op := range []vm.OpCode{vm.CALL, vm.STATICCALL} {
		require.Equal(t, whole(asksInside(op))-10, stop(asksInside(op), 3).GasUsed, "%s: three POP and two PUSH0 follow", op)
	}
	require.Equal(t, stop(asks(vm.CALL), 1).GasUsed, stop(burner, 1).GasUsed)
	require.False(t, r.probe(s, engine.Call{From: want, To: want, Gas: 100_000, StopAt: want}).Stopped, "the call itself is none of To's")
	r.seal(s)
}

func probeSeveral(t *testing.T, r *rig) {
	s, user := r.open(), r.chain.Accounts[2]
	account, err := s.Account(ctxFor(t), user.Addr)
	require.NoError(t, err)
	raw, err := r.chain.Tx(2, &types.DynamicFeeTx{Nonce: account.Nonce, To: &counter, Gas: 100_000}).MarshalBinary()
	require.NoError(t, err)
	delegation, err := types.SignSetCode(user.Key, types.SetCodeAuthorization{Address: inspector, Nonce: account.Nonce + 2})
	require.NoError(t, err)
	count := engine.Call{From: common.Address{0xee}, To: counter, Gas: 100_000}
	number := func(p engine.Probed) int64 { return new(big.Int).SetBytes(p.ReturnData).Int64() }
	before := r.probe(s, count)

	first := count
	first.Value, first.Then = big.NewInt(params.Ether), []engine.Call{
		{Raw: raw},
		{From: user.Addr, User: true, To: user.Addr, Gas: 200_000, AuthList: []types.SetCodeAuthorization{delegation}},
		{From: inspector, User: true, To: inspector, Gas: 100_000},
		{From: user.Addr, User: true, Create: true, Value: big.NewInt(5), Data: common.FromHex("345f5260205ff3"), Gas: 100_000},
		{From: common.Address{0xef}, User: true, To: counter, Value: common.Big1, Gas: 100_000},
		count,
	}
	then := r.probe(s, first).Then
	require.Len(t, then, 5)
	require.Equal(t, number(before)+1, number(then[0]))
	require.Equal(t, before.Logs[0].Index+1, then[0].Logs[0].Index)
	require.Equal(t, []int64{23, 8, 5}, []int64{number(then[1]), number(then[2]), number(then[3])}, "the sizes of the origins' code, and the value")
	require.ErrorContains(t, then[4].Err, "insufficient funds")

	for _, raw := range [][]byte{{1}, {types.DepositTxType}} {
		require.Error(t, r.probe(s, engine.Call{Raw: raw}).Err)
	}
	// Its own run has too little gas to get to want.
	stops := engine.Call{From: count.From, To: stranger, Gas: params.TxGas, StopAt: want}
	stops.Then = []engine.Call{count, {From: user.Addr, To: indirect, Data: []byte{7}, Gas: 100_000}, count}
	then = r.probe(s, stops).Then
	require.Len(t, then, 2)
	require.Equal(t, []byte{7}, then[1].Input)
	require.Equal(t, before, r.probe(s, count))
}

func probeLimits(t *testing.T, r *rig) {
	s := r.open()
	p := r.probe(s, engine.Call{To: looper, Data: make([]byte, 100), Gas: 500_000})
	require.Equal(t, "out of gas", p.Halt)
	f := frameOf(t, p)
	require.Len(t, f.Calls, 1023)
	require.Positive(t, f.Omitted)
	require.False(t, f.Calls[600].Truncated)
	require.True(t, f.Calls[700].Truncated)

	for gas, why := range map[uint64]error{params.TxGas - 1: core.ErrIntrinsicGas, params.MaxTxGas + 1: core.ErrGasLimitTooHigh} {
		p = r.probe(s, engine.Call{To: counter, Gas: gas})
		require.ErrorContains(t, p.Err, why.Error())
		require.False(t, engine.MayFitLater(p.Err))
		require.Nil(t, p.Cost)
	}
	for nonce := range enginetest.GasLimit / params.MaxTxGas {
		require.NoError(t, r.execute(s, false, r.chain.Call(2, nonce, burner, nil, params.MaxTxGas))[0].Err)
	}
	p = r.probe(s, engine.Call{To: counter, Gas: params.MaxTxGas})
	require.True(t, engine.BlockFull(p.Err), p.Err)
	require.NoError(t, s.Discard(ctxFor(t)))
	_, err := engine.Probe(ctxFor(t), s, engine.Call{To: counter, Gas: 100_000})
	require.ErrorIs(t, err, engine.ErrSessionClosed)
}

func probeLeavesNoTrace(t *testing.T, r *rig) {
	ctx := ctxFor(t)
	build := func(between func(engine.Session)) string {
		s := r.open()
		run := func(nonce uint64, to common.Address) []engine.TxResult {
			between(s)
			res := r.execute(s, false, r.chain.Call(2, nonce, to, nil, 100_000))
			require.True(t, res[0].Succeeded())
			between(s)
			return res
		}
		first := run(0, counter)
		kept, err := s.Savepoint(ctx)
		require.NoError(t, err)
		second := run(1, asks(vm.CALL))
		undone, err := s.Savepoint(ctx)
		require.NoError(t, err)
		run(2, counter)
		require.NoError(t, s.Rollback(ctx, undone))
		third := run(2, asksInside(vm.CALL))
		balances, err := s.Balances(ctx, &kept)
		require.NoError(t, err)
		require.NoError(t, s.Release(ctx, kept))
		between(s)
		p, err := s.Seal(ctx)
		require.NoError(t, err)
		return asJSON(t, []any{p.ExecutionPayload.BlockHash, balances, first, second, third})
	}
	require.Equal(t, build(func(engine.Session) {}), build(func(s engine.Session) {
		for _, call := range []engine.Call{
			{From: r.chain.Accounts[2].Addr, To: counter},
			{From: counter, To: asks(vm.CALL)},
			{From: to(9), To: asksInside(vm.CALL), StopAt: want},
			{From: to(9), To: asksInside(vm.STATICCALL), StopAt: want},
		} {
			call.Gas = 200_000
			p := r.probe(s, call)
			require.NoError(t, p.Err)
			require.Equal(t, call.StopAt == want, p.Stopped)
		}
	}))
}

func probeEffects(t *testing.T, r *rig) {
	s, from := r.open(), r.chain.Accounts[0].Addr
	probe := func(call engine.Call) engine.Probed {
		call.From, call.Gas, call.Effects = from, 200_000, true
		return r.probe(s, call)
	}
	counted := probe(engine.Call{To: counter})
	require.Equal(t, engine.Effects{counter: {{}: common.BytesToHash(counted.ReturnData)}}, counted.Effects)
	require.Equal(t, engine.Effects{from: {}, inspector: {}}, probe(engine.Call{To: inspector, Value: common.Big1}).Effects)
	require.Equal(t, engine.Effects{}, probe(engine.Call{To: inspector}).Effects, "fees do not count")
	require.Equal(t, engine.Effects{}, probe(engine.Call{To: burner, Value: common.Big1}).Effects, "nor what is reverted")
	require.Equal(t, engine.Effects{}, probe(engine.Call{Create: true, Data: common.FromHex("5f5f5ff0")}).Effects, "nor the contracts of a creation")
	require.Nil(t, probe(engine.Call{To: burner, StopAt: want}).Effects)
}
