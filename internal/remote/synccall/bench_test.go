package synccall_test

import (
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// An exchange has a contract on chain A add to a counter on chain B so many times, each after the last answer.
type exchange func(w *world, times, nonce uint64) []*sequence.Bundle

func byCalls(_ *world, times, nonce uint64) []*sequence.Bundle {
	in := unsigned(raw(a, toActor("addThere", b.proxy(), wide(times))))
	in.Reach(chainB)
	in.Nonce = wide(nonce)
	return []*sequence.Bundle{sequence.IntentBundle(signed(in))}
}

func byTransaction(w *world, times, _ uint64) []*sequence.Bundle {
	tx := &types.DynamicFeeTx{To: &a.Address, Gas: 1_000_000, Data: toActor("addThere", intent.ProxyOfV2(chainB, b.Address), wide(times))}
	return []*sequence.Bundle{bundleOf(sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: w.sign(user, chainA, tx), Sync: true})}
}

// byMessages needs a bundle for every eight answers, as one may have 16 relays.
func byMessages(w *world, times, _ uint64) (out []*sequence.Bundle) {
	for done := uint64(0); done < times; done += 8 {
		n := min(times-done, 8)
		tx := &types.DynamicFeeTx{Nonce: done / 8, To: &a.Address, Gas: 200_000, Data: toActor("addByMessage", wide(chainB), b.Address, wide(n), wide(0))}
		bundle := &sequence.Bundle{Expiry: slot, Items: []sequence.BundleItem{{Chain: sequence.ChainID(chainA), Transaction: w.sign(user, chainA, tx)}}}
		for range n {
			bundle.Items = append(bundle.Items, sequence.BundleItem{Chain: sequence.ChainID(chainB)}, sequence.BundleItem{Chain: sequence.ChainID(chainA)})
		}
		out = append(out, bundle)
	}
	return out
}

// gas runs bundles as a leader does, and returns the gas of all their transactions.
func (w *world) gas(bundles []*sequence.Bundle) (gas uint64) {
	for _, bundle := range bundles {
		outcome, _, err := w.attempt().Run(w.ctx, bundle, nil)
		require.NoError(w.t, err)
		require.Equal(w.t, bundlepool.Execute, outcome.Kind, "%+v", outcome.Result.Failed)
		for _, it := range outcome.Result.Items {
			gas += it.GasUsed
		}
	}
	return gas
}

// steady is a world in which the proxies exist, and the nonce's word, the counters and a bracket's slots are not zero.
func steady(t testing.TB, by exchange) *world {
	w := newWorld(t)
	w.gas(by(w, 16, 0))
	return w
}

// proxyGas is what a new proxy adds to a transaction.
func (w *world) proxyGas() uint64 {
	data := toRouter("makeProxy", wide(chainB), enginetest.Recipient(0))
	return w.does(user, chainA, intent.Router, 0, data).GasUsed - 21_000
}

func BenchmarkExchange(bench *testing.B) {
	for _, times := range []uint64{1, 4, 16} {
		for i, by := range []exchange{byTransaction, byCalls, byMessages} {
			bench.Run(fmt.Sprintf("%s=%d", []string{"transaction", "intent", "messages"}[i], times), func(bench *testing.B) {
				w := steady(bench, by)
				bundles := by(w, times, 1)
				var gas uint64
				for bench.Loop() {
					undo := w.mark()
					gas = w.gas(bundles)
					undo()
				}
				bench.ReportMetric(float64(gas), "gas")
			})
		}
	}
	bench.Run("proxy", func(bench *testing.B) {
		bench.ReportMetric(float64(newWorld(bench).proxyGas()), "gas")
		bench.ReportMetric(0, "ns/op")
	})
}

func TestGasDoesNotGrow(t *testing.T) {
	w := steady(t, byCalls)
	one, many := w.gas(byCalls(w, 1, 1)), w.gas(byCalls(w, 16, 2))
	require.LessOrEqual(t, one, uint64(200_000), "see docs/benchmarks.md")
	require.LessOrEqual(t, (many-one)/15, uint64(30_000))
	w = steady(t, byTransaction)
	require.LessOrEqual(t, w.gas(byTransaction(w, 1, 0)), uint64(250_000))
	require.LessOrEqual(t, w.proxyGas(), uint64(55_000))
}
