package engine_test

import (
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

var (
	watched = common.Address{0xaa}
	// gate opens when it gets data. From then on it calls watched, and reverts.
	gate = common.Address{0xab}
	// emitter logs the event emitted.
	emitter, emitted = common.Address{0xac}, common.Hash{1}
)

func gatedChain() *enginetest.Chain {
	code := program.New().Op(vm.CALLDATASIZE, vm.ISZERO).Push(9).Op(vm.JUMPI, vm.CALLDATASIZE, vm.PUSH0, vm.SSTORE, vm.STOP, vm.JUMPDEST).
		Op(vm.PUSH0, vm.SLOAD).Push(16).Op(vm.JUMPI, vm.STOP, vm.JUMPDEST).Call(nil, watched, 0, 0, 0, 0, 0).Op(vm.PUSH0, vm.PUSH0, vm.REVERT)
	chain := enginetest.NewChain(901, 20)
	chain.Genesis.Alloc[gate] = types.Account{Code: code.Bytes(), Balance: common.Big0}
	chain.Genesis.Alloc[emitter] = types.Account{Code: program.New().Push(emitted[:]).Op(vm.PUSH0, vm.PUSH0, vm.LOG1).Bytes(), Balance: common.Big0}
	return chain
}

func (r *rig) offer(user int, raw []byte, submit bool) engine.Offered {
	r.t.Helper()
	trial := engine.Trial{Raw: raw, From: r.chain.Accounts[user].Addr, Watch: watched, BlockTime: enginetest.BlockTime, Earlier: 2}
	out, err := engine.FrontOf(r.e).Offer(ctxFor(r.t), trial, submit)
	require.NoError(r.t, err)
	return out
}

func TestFront(t *testing.T) {
	for _, f := range fronts {
		t.Run(f.name, func(t *testing.T) { testFront(newRig(t, gatedChain(), f.new)) })
	}
}

func testFront(r *rig) {
	opens := r.chain.Call(0, 0, gate, []byte{1}, 100_000)
	passes := func(user int, nonce uint64) engine.Offered {
		return r.offer(user, r.chain.Call(user, nonce, gate, nil, 100_000), false)
	}
	r.step("it knows its own filters", func(t *testing.T) {
		var id string
		require.NoError(t, r.call(&id, "eth_newBlockFilter"))
		for _, want := range []bool{true, false} {
			had, err := engine.FrontOf(r.e).UninstallFilter(ctxFor(t), id)
			require.NoError(t, err)
			require.Equal(t, want, had)
		}
	})
	r.step("it submits what stays clear", func(t *testing.T) {
		require.False(t, r.offer(0, opens, false).Submitted)
		first := r.offer(0, opens, true)
		require.True(t, first.Submitted)
		require.Nil(t, first.Refusal)
		require.ErrorContains(t, r.offer(0, opens, true).Refusal, "already known")
		require.ErrorContains(t, r.offer(3, r.chain.Call(3, 0, gate, []byte{1}, 21_000), true).Refusal, "intrinsic gas")
	})
	r.step("it keeps back what emits a given event", func(t *testing.T) {
		offer := func(event common.Hash) engine.Offered {
			raw := r.chain.Call(19, 0, emitter, nil, 100_000)
			trial := engine.Trial{Raw: raw, From: r.chain.Accounts[19].Addr, Watch: watched, BlockTime: enginetest.BlockTime, Events: []common.Hash{event}}
			out, err := engine.FrontOf(r.e).Offer(ctxFor(t), trial, event == emitted)
			require.NoError(t, err)
			return out
		}
		kept := offer(emitted)
		require.False(t, kept.Submitted)
		require.Len(t, kept.Logs, 1)
		require.Equal(t, emitter, kept.Logs[0].Address)
		require.Empty(t, offer(common.MaxHash).Logs)
	})
	r.step("only the sender's own transactions run first", func(t *testing.T) {
		wait.Until(t, func() bool { return passes(0, 1).InTurn })
		next := r.offer(0, r.chain.Call(0, 1, gate, nil, 100_000), true)
		require.True(t, next.Reaches)
		require.False(t, next.Submitted)
		if !r.local() {
			require.Equal(t, []hexutil.Bytes{opens}, next.Pooled)
		}
		require.False(t, passes(1, 0).Reaches)
	})
	r.step("it keeps what is in doubt", func(t *testing.T) {
		behindGap := r.offer(1, r.chain.Call(1, 1, gate, nil, 100_000), true)
		require.True(t, behindGap.Succeeded)
		require.False(t, behindGap.Submitted)
		dear, err := types.NewTx(&types.DynamicFeeTx{To: &gate, Gas: 100_000, GasFeeCap: behindGap.Balance.ToInt()}).MarshalBinary()
		require.NoError(t, err)
		unfunded := r.offer(1, dear, true)
		require.False(t, unfunded.Ran || unfunded.Submitted)
	})
	s := r.open()
	r.step("a subblock counts once it is agreed", func(t *testing.T) {
		r.execute(s, false, opens)
		length := r.result(s).Transactions
		require.False(t, passes(1, 0).Reaches)
		require.NoError(t, s.Publish(ctxFor(t), length))
		require.True(t, passes(1, 0).Reaches)
		require.EqualValues(t, 1, passes(0, 1).Nonce)
		require.True(t, passes(0, 0).Inert)
	})
	r.step("a head counts that only the client was told of", func(t *testing.T) {
		r.execute(s, false, r.chain.Transfer(2, 0, to(1)))
		sealed, err := s.Seal(ctxFor(t))
		require.NoError(t, err)
		require.NoError(t, r.e.Insert(ctxFor(t), sealed.ExecutionPayload.BlockHash))
		driver, err := engine.Dial(ctxFor(t), log.NewLogger(log.DiscardHandler()), r.chain.Rollup, r.auth, jwtSecret, engine.Options{Standard: true})
		require.NoError(t, err)
		defer driver.Close()
		require.NoError(t, driver.SetHead(ctxFor(t), sealed.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{}))
		require.EqualValues(t, 1, passes(2, 1).Nonce)
	})
	r.step("it watches a call", func(t *testing.T) {
		for block, open := range map[string]bool{"0x0": false, "latest": true} {
			run, err := engine.FrontOf(r.e).WatchCall(ctxFor(t), watched, map[string]any{"to": gate}, block)
			if r.local() {
				require.ErrorIs(t, err, errors.ErrUnsupported)
				return
			}
			require.NoError(t, err)
			require.Equal(t, open, run.Reaches)
			require.Equal(t, asJSON(t, r.call(nil, "eth_call", map[string]any{"to": gate}, block)), asJSON(t, run.Failure))
		}
	})
}
