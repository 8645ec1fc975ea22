package builder_test

import (
	"context"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Behind a flood of heavy failures wait a paying sender's heavy bundle and a newcomer's small one.
func TestFailuresHaveAnAllowance(t *testing.T) {
	t.Parallel()
	const heavy = 7_000_000
	declaring := func(user int, gas uint64, value int64, op enginefake.Op) *sequence.Bundle {
		return bundle(item(chainA, enginefake.Sign(users[user], chainA, &types.DynamicFeeTx{Gas: gas, Value: big.NewInt(value)}, op)))
	}
	flood := make([]*sequence.Bundle, 100)
	for i := range flood {
		flood[i] = declaring(0, heavy, int64(i), enginefake.Revert(strings.Repeat("x", 100_000)))
	}
	paying, small := declaring(1, heavy, 0, enginefake.Log("paying")), declaring(2, 100_000, 0, enginefake.Log("small"))

	for _, order := range []builder.BundleOrder{builder.Arrival, builder.Auction} {
		w, clk, waiting := newWorld(t, chainA), newLeaping(), new(list).add(flood...).add(paying, small)
		b := w.builder(waiting, clk)
		b.BundleOrder = order
		b.Credit = credit.NewBook(clk.Now)
		b.Credit.Earn(credit.Work{address(users[1]): heavy / 2})
		turn := func() (executed []common.Hash, wasted uint64) {
			w.again()
			task, reads := w.task(slotTimes(clk.Now())), 0
			task.Surviving = func(context.Context, common.Hash) ([]builder.Kept, error) {
				reads++
				return nil, nil
			}
			o, err := b.Build(bg, task)
			require.NoError(t, err)
			require.Less(t, reads, len(flood)/2, "%s: nothing is read for bundles that the leader cannot afford", order)
			for _, tried := range o.Bundles {
				if tried.Outcome.Kind == bundlepool.Execute {
					executed = append(executed, tried.Hash)
				} else {
					wasted += tried.Outcome.Result.Items[0].GasUsed
				}
			}
			return executed, wasted
		}
		_, wasted := turn()
		require.Positive(t, wasted, order)
		require.LessOrEqual(t, wasted, uint64(30_000_000), order)
		require.Positive(t, w.counted.of["passed over: "+builder.PassedCredit], order)
		for range 3 {
			executed, wasted := turn()
			require.ElementsMatch(t, []common.Hash{paying.Hash(), small.Hash()}, executed, order)
			require.LessOrEqual(t, wasted, uint64(heavy), order)
		}
	}
}
