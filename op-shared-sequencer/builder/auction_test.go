package builder_test

import (
	"context"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Of bundles that cannot all run, the first wins by arrival, and the one that pays most over all chains in an auction.
func TestBundleOrder(t *testing.T) {
	t.Parallel()
	bid := func(user int, chain chainID, nonce uint64, wei int64) sequence.BundleItem {
		return item(chain, enginefake.Sign(users[user], chain, &types.DynamicFeeTx{Nonce: nonce, To: &vault, Value: big.NewInt(wei)}))
	}
	wanted := item(chainA, log1(0, chainA, 0)) // all want to come right after it
	bundles := []*sequence.Bundle{
		bundle(wanted, bid(1, chainA, 0, 50)),
		bundle(wanted, bid(2, chainA, 0, 30), bid(2, chainB, 0, 30)),
		bundle(wanted, bid(3, chainA, 0, 55)),
		bundle(wanted, bid(4, chainA, 0, 1000), item(chainB, enginefake.Tx(users[4], chainB, 0, enginefake.Revert("pays and fails")))),
		bundle(bid(1, chainB, 0, 1)), // in nobody's way
	}
	for order, want := range map[builder.BundleOrder][]int{
		"": {0, 4}, builder.Arrival: {0, 4}, builder.Auction: {1, 4},
	} {
		t.Run(string(order), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, chainA, chainB)
			for _, b := range w.blocks {
				b.FeeRecipient = vault
			}
			clk := newLeaping()
			bl := w.builder(new(list).add(bundles...), clk)
			bl.BundleOrder = order
			var err error
			w.order, err = bl.Build(bg, w.task(slotTimes(clk.Now())))
			require.NoError(t, err)
			var executed []common.Hash
			for _, b := range w.order.Bundles {
				if b.Outcome.Kind == bundlepool.Execute {
					executed = append(executed, b.Hash)
				}
			}
			var wins []common.Hash
			for _, i := range want {
				wins = append(wins, bundles[i].Hash())
			}
			require.Equal(t, wins, executed)
			w.seal()
		})
	}
}

var vault = common.Address{7}

func pays(user int, wei int64, gas uint64) sequence.BundleItem {
	return item(chainA, enginefake.Sign(users[user], chainA, &types.DynamicFeeTx{To: &vault, Value: big.NewInt(wei), Gas: gas}))
}

// auctioned makes a world whose chain A pays the vault, and a builder for it that runs auctions.
func auctioned(t *testing.T, bundles *list) (*world, *builder.Builder, *leaping) {
	w, clk := newWorld(t, chainA, chainB), newLeaping()
	w.block(chainA).FeeRecipient = vault
	w.block(chainA).Public = w.engines[chainA]
	bl := w.builder(bundles, clk)
	bl.BundleOrder = builder.Auction
	return w, bl, clk
}

// The block gets what a public transaction pays anyway, so that is no bid of a bundle that has it.
func TestAuctionIgnoresPublicPayments(t *testing.T) {
	t.Parallel()
	public := pays(0, 1000, 0)
	for name, free := range map[string]*sequence.Bundle{
		"by its hash": behind(public.Transaction, pays(1, 0, 0)),
		"as an item":  bundle(public, pays(1, 0, 0)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, bl, clk := auctioned(t, new(list).add(free, bundle(pays(1, 500, 0)))) // one nonce stands for the one opportunity
			w.engines[chainA].AddToPool(public.Transaction)
			_, err := bl.Build(bg, w.task(slotTimes(clk.Now())))
			require.NoError(t, err)
			got, err := w.block(chainA).Session.Account(bg, vault)
			require.NoError(t, err)
			require.EqualValues(t, 1500, got.Balance.Int64())
		})
	}
}

// slowToFail is a session in which a transaction that reverts takes a whole slot.
type slowToFail struct {
	engine.Session
	clock *leaping
}

func (s slowToFail) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	res, err := s.Session.Include(ctx, tx)
	if res.Included() && !res.Succeeded() {
		s.clock.now = s.clock.now.Add(time.Second)
	}
	return res, err
}

func burns(gas uint64, tip int64) *sequence.Bundle {
	tx := &types.DynamicFeeTx{Gas: gas, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(10*enginefake.BaseFee + tip)}
	return bundle(item(chainA, enginefake.Sign(users[2], chainA, tx, enginefake.Revert("slowly"))))
}

// A failing bundle that takes all the time does not make a lower bid win, and is not there for the next auction.
func TestAuctionWithASlowFailure(t *testing.T) {
	t.Parallel()
	for name, gas := range map[string]uint64{"priced before it": 100_000, "not priced": 9_000_000} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			high, slow := bundle(pays(1, 1000, gas)), burns(8_000_000, 0)
			w, bl, clk := auctioned(t, new(list).add(bundle(pays(1, 1, 100_000)), slow, high))
			w.block(chainA).Session = slowToFail{w.block(chainA).Session, clk}
			order, err := bl.Build(bg, w.task(slotTimes(clk.Now())))
			require.NoError(t, err)
			require.Len(t, order.Bundles, 2)
			require.Equal(t, high.Hash(), order.Steps[0].Bundle)
			require.Equal(t, slow.Hash(), order.Bundles[1].Hash)
			require.Equal(t, bundlepool.Fail, order.Bundles[1].Outcome.Kind)
		})
	}
}

// Slow failures that promise much delay an honest bid, but not for ever.
func TestAuctionIsNotStarved(t *testing.T) {
	t.Parallel()
	honest := bundle(pays(1, 1, 100_000))
	w, bl, clk := auctioned(t, new(list).add(honest, burns(7_000_000, 0), burns(8_000_000, 1000)))
	w.block(chainA).Session = slowToFail{w.block(chainA).Session, clk}
	for subblock := range 4 {
		order, err := bl.Build(bg, w.task(slotTimes(clk.Now())))
		require.NoError(t, err)
		require.Equal(t, subblock == 3, order.Executed(), "subblock %d", subblock)
	}
}
