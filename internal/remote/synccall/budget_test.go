package synccall_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// simulate is what the RPC does for an intent or a bundle.
func (w *world) simulate(in *intent.Intent) *bundlepool.BundleResult {
	defer w.mark()()
	if w.way != bracketed {
		return must(w.attempt().Estimate(engine.Traced(w.ctx), in))
	}
	outcome, _, err := w.attempt().Run(engine.Traced(w.ctx), bundleFor(w.subject(in), chainA), nil)
	require.NoError(w.t, err)
	return &outcome.Result
}

// The oracle counts the calls from the tree alone, and the carriers show what has passed between the chains.
func TestBudgetsOfCallTrees(t *testing.T) {
	for _, y := range allWays {
		for _, seed := range testflags.Seeds(*trees / 3) {
			t.Run(fmt.Sprint(y, " seed ", seed), func(t *testing.T) {
				w, steps := y.world(t), y.possible(randomSteps(seed))
				in, o := w.roomy(steps), new(oracle)
				o.run(chainA, steps, false)
				simulated := w.simulate(in)
				if len(simulated.Budgets) == 0 {
					require.True(t, y == bracketed && o.calls == 0, "only a transaction that calls nobody has no budget")
					return
				}
				b := simulated.Budgets[0].Budget
				outcome, led, err := w.attempt().Run(w.ctx, bundleFor(w.subject(in), chainA), nil)
				require.NoError(t, err)
				require.Empty(t, outcome.Result.Budgets, "a leader does not pay for them")
				if failed := outcome.Result.Failed; failed != nil {
					require.Equal(t, strings.Contains(failed.Reason, abortTooMany), b.Exceeded == client.LimitCalls, failed.Reason)
					require.Equal(t, b.Exceeded == client.LimitCalls, b.Calls.Used == 17)
					require.Equal(t, strings.Contains(failed.Reason, "took more than"), b.Exceeded == client.LimitSearch, failed.Reason)
					require.Equal(t, b.Exceeded == client.LimitSearch, b.Search.Used >= b.Search.Limit)
					return
				}
				require.Empty(t, b.Exceeded)
				require.EqualValues(t, o.calls, b.Calls.Used)
				require.Len(t, b.Gas, int(b.Chains.Used))

				carrier := new(types.Transaction)
				require.NoError(t, carrier.UnmarshalBinary(led[0].Transactions[0]))
				plan := must(synccall.PlanOf(carrier.Data()))
				header := *plan
				header.Tape = nil
				require.EqualValues(t, len(plan.Encode())-len(header.Encode()), b.Bytes.Used)
				require.Len(t, plan.Places, int(b.Chains.Used))
			})
		}
	}
}

// With a little more gas than its budget shows, an intent is executed. With that gas itself, the router refuses it.
func TestBudgetHasTheGasThatRoutersMeter(t *testing.T) {
	for place, heavy := range []actor{a, b} {
		by(t, intents, func(t *testing.T, w *world) {
			withGas := func(gas uint64) *intent.Intent {
				in := w.unsigned(call(a, write), call(b, write), call(heavy, spend(heavy, 1_000_000)))
				in.Gas = gas
				return signed(in)
			}
			used := uint64(w.simulate(withGas(2_000_000)).Budgets[0].Gas[place].Used)
			require.Equal(t, client.LimitGas, w.simulate(withGas(used)).Budgets[0].Exceeded)
			w.fails(withGas(used), "gas")
			w.executes(withGas(used + 1200))
		})
	}
}
