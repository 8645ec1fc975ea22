package synccall_test

import (
	"context"
	"fmt"
	"math/big"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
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

// crowdedBlock is a session whose block has so much gas, a minimum tip, and as much again waiting at a tip.
type crowdedBlock struct {
	contested
	gas        uint64
	minTip, of int64
}

func (s crowdedBlock) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	m := must(engine.ReadMarket(ctx, s.Session, opts))
	m.Gas = s.gas
	for _, tx := range m.Included[:s.of] {
		m.Gas += tx.Gas
	}
	m.MinTip, m.Waiting = big.NewInt(s.minTip), slices.Repeat([]engine.Bid{{Gas: s.gas / 8, DA: 100, Tip: big.NewInt(s.tip)}}, 8)
	return m, nil
}

// Intents, brackets and plain bundles compete for full blocks and the relayer's budget, over several subblocks. Voters accept each,
// and whatever waits for room keeps its place.
func TestCallsInFullBlocks(t *testing.T) {
	for _, seed := range testflags.Seeds(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, rng := newWorld(t), rand.New(rand.NewSource(seed))
			pick := func(of ...int64) int64 { return of[rng.Intn(len(of))] }
			l := w.newLeader()
			l.BundleOrder = []builder.BundleOrder{builder.Arrival, builder.Auction}[seed%2]
			l.Relays.SlotGas, l.Relays.SenderGas = uint64(pick(700_000, 10e6)), uint64(pick(400_000, 2e6))
			for _, id := range rollups {
				block := w.blocks[sequence.ChainID(id)]
				before := must(engine.ReadMarket(w.ctx, block.Session, engine.FillOptions{})).Included
				going := contested{block.Session, pick(100, params.GWei, 10_000*params.GWei)}
				block.Session, block.Stretch = crowdedBlock{going, uint64(pick(3e6, 5e6, 8e6)), pick(0, 5), int64(len(before))}, rng.Intn(2) == 0
			}
			scripts := [][]step{{write}, {call(b, write)}, {call(b, write, call(c, write))}, {call(b, spend(b, 500_000))}, {call(b, write), revert}}
			nonces := map[common.Address]uint64{}
			for nonce := range uint64(24) {
				script := scripts[rng.Intn(len(scripts))]
				if rng.Intn(3) == 0 {
					in := unsigned(call(a, script...), call(b))
					in.Nonce, in.Fee = wide(nonce), wide(uint64(pick(1e12, 1e15, 1e15)))
					_, _ = l.pool.Add(sequence.IntentBundle(signed(in))) // it may be beyond the sender's limit
					continue
				}
				from, tip := []enginetest.Account{user, sponsor, someone}[rng.Intn(3)], big.NewInt(pick(5, 5, 200, 2*params.GWei))
				tx := &types.DynamicFeeTx{
					Nonce: nonces[from.Addr], To: &a.Address, Gas: 1_200_000, GasTipCap: tip, GasFeeCap: big.NewInt(20 * params.GWei),
					Data: call(a, byProxies(chainA, script...)...).input(),
				}
				nonces[from.Addr]++
				must(l.pool.Add(bundleOf(sequence.BundleItem{Chain: sequence.ChainID(chainA), Transaction: w.sign(from, chainA, tx), Sync: rng.Intn(5) > 0, MayRevert: true})))
			}
			waited := false
			for _, on := range [][]uint64{{chainA, b.chain}, rollups, rollups} {
				order := l.agree(on...)
				for _, tried := range slices.Concat(order.Bundles, order.Waiting) {
					if f := tried.Outcome.Result.Failed; f != nil && strings.Contains(f.Reason, "waits for room") {
						waited = true
						require.True(t, f.Blameless && tried.Outcome.Kind != bundlepool.Fail, f.Reason)
					}
				}
			}
			require.True(t, waited, "the blocks were full")
		})
	}
}
