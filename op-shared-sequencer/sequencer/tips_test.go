package sequencer

import (
	"context"
	"fmt"
	"math/big"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// offering is an item whose transaction has a tip, and takes 100 DA bytes.
func (c *testChain) offering(user int, nonce uint64, tip int64, gas uint64) sequence.BundleItem {
	tx := &types.DynamicFeeTx{Nonce: nonce, Gas: gas, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(tip + enginefake.BaseFee)}
	return item(c, enginefake.Sign(accounts[user], c.id, tx))
}

// quoted returns the chain's minimum tip and its suggested one.
func (c *testChain) quoted() [2]int64 {
	c.w.t.Helper()
	tips := c.w.seq.Tips([]chainID{c.id})
	require.Len(c.w.t, tips, 1)
	return [2]int64{tips[0].Minimum.ToInt().Int64(), tips[0].Suggested.ToInt().Int64()}
}

func (w *world) simulatedFailure(items ...sequence.BundleItem) *bundlepool.Failure {
	w.t.Helper()
	res, err := w.seq.Simulate(bg, &sequence.Bundle{Expiry: w.now() + 20, Items: items})
	require.NoError(w.t, err)
	return res.Failed
}

func TestSuggestedTips(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.a(), w.b()
		b.rollup.BlockTime = 2
		b.engine.SetPolicy(enginefake.Policy{DA: 1000, MinTip: 7})
		w.start()
		w.run(5 * time.Second)
		for nonce := range uint64(3) {
			a.engine.AddToPool(a.offering(0, nonce, 5000, 15_000_000).Transaction)
		}
		require.Equal(t, [2]int64{0, 0}, a.quoted(), "gas limits alone raise nothing")
		require.Equal(t, [2]int64{7, 7}, b.quoted())

		for nonce := range uint64(50) {
			b.engine.AddToPool(b.offering(0, nonce, 99, 0).Transaction)
		}
		w.run(4 * time.Second)
		for range 40 { // at all times of a slot, and when the pool has just run empty
			require.Equal(t, [2]int64{7, 110}, b.quoted())
			w.run(190 * time.Millisecond)
		}
		w.run(10 * time.Second)
		require.Equal(t, [2]int64{7, 7}, b.quoted())
	})
}

// Wallets pay what they are told. That may raise the suggestion only if a block has no room for all of them.
func TestSuggestedTipDoesNotFeedOnItself(t *testing.T) {
	for name, policy := range map[string]enginefake.Policy{"gas": {MinTip: 100}, "throttled": {MinTip: 100, DA: 1000}} {
		for _, load := range []int{6, 8, 13} { // a block takes about ten
			t.Run(fmt.Sprint(name, load), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w *world) {
					a, nonce := w.a(), uint64(0)
					if policy.DA == 0 {
						a.rollup.Genesis.SystemConfig.GasLimit = 260_000
					}
					a.engine.SetPolicy(policy)
					w.start()
					w.run(5 * time.Second)
					for range 20 {
						for range load {
							a.engine.AddToPool(a.offering(0, nonce, a.quoted()[1], 25_000).Transaction)
							nonce++
						}
						w.run(time.Second)
					}
					require.Equal(t, load > 10, a.quoted()[1] > 100, "the last tips: %d", a.quoted())
				})
			})
		}
	}
}

// An operator without the mempool is in the place of a follower.
func TestSuggestedTipsWithoutAPool(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		for _, c := range s.everyChain() {
			c.engine.SetPolicy(enginefake.Policy{DA: 1000})
		}
		leader, other := s.ops[0].a(), s.ops[1].a()
		for nonce := range uint64(20) {
			leader.engine.AddToPool(leader.offering(0, nonce, 99, 0).Transaction)
		}
		s.slot(0)
		require.Equal(t, [2]int64{0, 110}, other.quoted())

		s.slot(0)
		var opened atomic.Int32
		other.engine.SetHook(func(_ context.Context, call string) error {
			if call != "open" {
				return nil
			}
			opened.Add(1)
			return engine.ErrUnavailable
		})
		for range 3 {
			require.Equal(t, [2]int64{0, 110}, other.quoted(), "the last answer stands")
		}
		require.EqualValues(t, 1, opened.Load(), "once for each block")
	})
}

func TestSimulateBelowTheMinimumTip(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.a().engine.SetPolicy(enginefake.Policy{MinTip: 7})
		w.start()
		w.run(5 * time.Second)
		require.Nil(t, w.simulatedFailure(w.a().offering(0, 0, 7, 0)))
		low := w.a().offering(0, 0, 6, 0)
		failed := w.simulatedFailure(low)
		require.NotNil(t, failed)
		hash := w.bundle(w.now()+20, low)
		w.run(3 * time.Second)
		require.Equal(t, w.status(hash).Failure.Reason, failed.Reason)
	})
}

func TestSimulateInAFullBlock(t *testing.T) {
	for name, policy := range map[string]enginefake.Policy{"gas": {}, "throttled": {DA: 1000}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				a := w.a()
				w.cfg.Subblocks = 4
				a.rollup.Genesis.SystemConfig.GasLimit = 500_000
				a.engine.SetPolicy(policy)
				w.start()
				w.run(5 * time.Second)
				for nonce := range uint64(80) {
					a.engine.AddToPool(a.offering(0, nonce, 99, 30_000).Transaction)
				}
				a.engine.AddToPool(a.offering(1, 0, 0, 30_000).Transaction)
				for range 10 {
					w.run(190 * time.Millisecond)
					require.Nil(t, w.simulatedFailure(a.offering(1, 1, 0, 100_000)))
					require.NotNil(t, w.simulatedFailure(a.offering(2, 0, 0, 500_001)), "no block would do")
				}
			})
		})
	}
}

// A probingEngine has room for a carrier in an empty block only. It reverts after one gas, which costs its tip.
type (
	probingEngine  struct{ *enginefake.Engine }
	probingSession struct {
		engine.Session
		engine.MarketReader
	}
)

func (e probingEngine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	s, err := e.Engine.Open(ctx, parent, attrs)
	market, _ := s.(engine.MarketReader)
	return probingSession{s, market}, err
}

func (s probingSession) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	if m, err := s.Market(ctx, engine.FillOptions{}); err != nil || len(m.Included) > len(s.Forced()) {
		return engine.Probed{TxResult: engine.TxResult{Err: core.ErrGasLimitReached}}, err
	}
	return engine.Probed{TxResult: engine.TxResult{GasUsed: 1}, Cost: call.Tip}, nil
}

func TestEstimateHasTheCarriersTips(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.a()
		w.cfg.Subblocks = 4
		w.engineOf = func(c *testChain) engine.Engine { return probingEngine{c.engine} }
		a.engine.SetPolicy(enginefake.Policy{DA: 1000, MinTip: 7})
		w.start()
		w.run(5 * time.Second)
		cost := func() int64 {
			in := &intent.Intent{Chains: []uint64{uint64(a.id)}, Calls: []intent.Call{{ChainID: uint64(a.id)}}, Gas: 100_000}
			res, err := w.seq.Simulate(bg, sequence.IntentBundle(in))
			require.NoError(t, err)
			return res.Estimate.Cost.Int64()
		}
		require.EqualValues(t, 7, cost())
		for nonce := range uint64(50) {
			a.engine.AddToPool(a.offering(0, nonce, 99, 0).Transaction)
		}
		w.run(2 * time.Second)
		for range 6 {
			w.run(190 * time.Millisecond)
			require.EqualValues(t, 110, cost())
		}
	})
}
