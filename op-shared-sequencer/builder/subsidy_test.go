package builder_test

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestRelayStepsHaveBudgets(t *testing.T) {
	t.Parallel()
	sending := func(user int, nonce uint64, tip int64, messages int) *sequence.Bundle {
		ops := make([]enginefake.Op, messages)
		for i := range ops {
			ops[i] = enginefake.Send(chainB)
		}
		tx := &types.DynamicFeeTx{Nonce: nonce, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(tip + enginefake.BaseFee)}
		return bundle(item(chainA, enginefake.Sign(users[user], chainA, tx, ops...)), relayOn(chainB))
	}
	build := func(policy relay.Policy, bundles ...*sequence.Bundle) *world {
		w, waiting := newWorld(t, chainA, chainB), new(list).add(bundles...)
		w.policy = policy
		for _, e := range waiting.entries {
			e.Bid = new(big.Int).Mul(e.Transactions[0].GasTipCap(), big.NewInt(enginefake.Gas))
		}
		require.NoError(t, w.build(bg, waiting, newLeaping()))
		w.seal()
		return w
	}
	one := build(relay.Policy{Mode: relay.Bundles}, sending(0, 0, 0, 1)).order.Results[1][0].GasUsed

	w := build(relay.Policy{Mode: relay.Bundles, SenderGas: one * 3 / 2, SlotGas: one * 5 / 2},
		sending(0, 0, 0, 2), sending(0, 0, 0, 1), sending(0, 1, 0, 1), sending(0, 2, 0, 1),
		sending(1, 0, 0, 1), sending(2, 0, 0, 1), sending(3, 0, 0, 1), sending(4, 0, 100*enginefake.BaseFee, 3))
	var got []string
	for _, tried := range w.order.Bundles {
		if f := tried.Outcome.Result.Failed; f != nil {
			got = append(got, f.Reason)
		} else {
			got = append(got, "executed")
		}
	}
	want := []string{"this operator pays for", "executed", "budget for the relays of", "executed", "budget for relays is used up", "executed"}
	require.Len(t, got, len(want))
	for i := range want {
		require.Contains(t, got[i], want[i], "bundle %d", i)
	}
	require.Equal(t, bundlepool.Fail, w.order.Bundles[0].Outcome.Kind)
	require.Equal(t, bundlepool.Retry, w.order.Bundles[2].Outcome.Kind)
	require.Equal(t, 2, w.counted.of["passed over: "+builder.PassedRelays])
}
