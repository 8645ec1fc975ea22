package synccall_test

import (
	"context"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// contested is a session with a minimum tip of 5 wei, whose pool has more than a block of transactions at a tip.
type contested struct {
	engine.Session
	tip int64
}

func (s contested) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	return engine.Probe(ctx, s.Session, call)
}

func (s contested) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	m := must(engine.ReadMarket(ctx, s.Session, opts))
	m.MinTip, m.Waiting = big.NewInt(5), slices.Repeat([]engine.Bid{{Gas: m.Gas / 6, DA: 100, Tip: big.NewInt(s.tip)}}, 12)
	return m, nil
}

type uncounted struct{ builder.Metrics }

func (uncounted) BundlesPassedOver(string, int)             {}
func (uncounted) RelayerBalance(sequence.ChainID, *big.Int) {}

// Carriers tip as relays do. An intent whose fee does not cover that keeps its place.
func TestCarriersInFullBlocks(t *testing.T) {
	for going, want := range map[int64][]int64{100: {5, 101, 101}, 10_000 * params.GWei: {5}} {
		w, now := newWorld(t), time.Unix(int64(slot), 0)
		remote, pool := w.serve()
		for nonce := range uint64(3) {
			in := unsigned(call(a, pay(b, token, 1, look, write), write))
			in.Nonce = wide(nonce)
			must(remote.SendIntent(w.ctx, signed(in)))
		}
		task := builder.Task{
			Slot: slot, Check: w.check, Times: builder.Times{Fill: now.Add(time.Hour), Cut: now.Add(2 * time.Hour), MinFill: time.Minute},
			Surviving: func(context.Context, common.Hash) ([]builder.Kept, error) { return nil, nil },
		}
		for _, id := range rollups {
			task.Blocks = append(task.Blocks, &builder.Block{Chain: sequence.ChainID(id), Session: contested{w.session(id), going}, Synchronous: true})
		}
		undo := w.mark()
		order := must(builder.New(builder.Config{
			Bundles: pool, Relayer: w.relayer, Refunds: refund.Off{}, Failsafe: func() bool { return false },
			Clock: leaping{clock.NewDeterministicClock(now)}, Metrics: uncounted{}, Log: testflags.Log(t),
		}).Build(w.ctx, task))
		var tips []int64
		for _, st := range order.Steps {
			if uint64(st.Chain) == b.chain {
				tips = append(tips, enginetest.Decode(t, st.Transactions[0]).GasTipCap().Int64())
			}
		}
		require.Equal(t, want, tips)
		for _, tried := range slices.Concat(order.Bundles, order.Waiting) {
			if tried.Outcome.Kind != bundlepool.Execute {
				require.True(t, tried.Outcome.Result.Failed.Blameless)
				require.Contains(t, tried.Outcome.Result.Failed.Reason, "do not cover the tip")
			}
		}
		undo()
		require.NoError(t, w.follow(order.Steps))
	}
}
