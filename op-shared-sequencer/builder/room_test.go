package builder_test

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func tipped(nonce uint64, tip int64) *types.DynamicFeeTx {
	return &types.DynamicFeeTx{Nonce: nonce, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(tip + enginefake.BaseFee)}
}

// toVault has 100 DA bytes.
func toVault(user int, chain chainID, nonce uint64, tip, value int64) []byte {
	tx := tipped(nonce, tip)
	tx.To, tx.Gas, tx.Value = &vault, params.TxGas, big.NewInt(value)
	return enginefake.Sign(users[user], chain, tx)
}

func (w *world) executed() (n int) {
	for _, t := range w.order.Bundles {
		if t.Outcome.Kind == bundlepool.Execute {
			n++
		}
	}
	return n
}

// A block holds 20 transfers. 30 bundles wait, and plain transactions that tip 10 wei.
func TestShareOfAFullBlock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		share, plain uint64
		tip, value   int64
		stretch      bool
		want         int
	}{
		"half":                          {plain: 30, want: 10},
		"a quarter":                     {share: 25, plain: 30, want: 5},
		"the last ends within it":       {share: 27, plain: 30, want: 5},
		"or in every second, beyond":    {share: 27, plain: 30, stretch: true, want: 6},
		"what the mempool leaves":       {plain: 3, want: 17},
		"all that nobody else wants":    {want: 20},
		"an equal tip does not outbid":  {plain: 30, tip: 10, want: 10},
		"a higher one does":             {plain: 30, tip: 11, stretch: true, want: 20},
		"but for the best transaction":  {plain: 30, tip: 11, want: 19},
		"so does a payment":             {plain: 30, value: 11 * 21_000, want: 19},
		"a wei less does not":           {plain: 30, value: 11*21_000 - 1, want: 10},
		"the whole share spares it too": {share: 100, plain: 30, want: 19},
	} {
		for _, order := range []builder.BundleOrder{builder.Arrival, builder.Auction} {
			w, waiting, clk := newWorld(t, chainA, chainB), new(list), newLeaping()
			w.block(chainA).FeeRecipient, w.block(chainA).Stretch = vault, c.stretch
			w.engines[chainA].SetPolicy(enginefake.Policy{DA: 2000})
			for nonce := range c.plain {
				w.engines[chainA].AddToPool(toVault(0, chainA, nonce, 10, 0))
			}
			for nonce := range uint64(30) {
				waiting.add(bundle(item(chainA, toVault(1, chainA, nonce, c.tip, c.value))))
			}
			waiting.add(bundle(item(chainB, toVault(1, chainB, 0, 0, 0))))
			b := w.builder(waiting, clk)
			b.Share, b.BundleOrder = c.share, order
			var err error
			w.order, err = b.Build(bg, w.task(slotTimes(clk.Now())))
			require.NoError(t, err)
			require.Equal(t, c.want+1, w.executed(), "%s, by %s", name, order)
			require.Equal(t, map[chainID]int{chainA: 20, chainB: 1}, included(w), name)
			for _, tried := range slices.Concat(w.order.Bundles, w.order.Waiting) {
				if f := tried.Outcome.Result.Failed; f != nil {
					require.True(t, f.Blameless, "%s: %s", name, f.Reason)
				}
			}
		}
	}
}

// Earlier subblocks have used the share, and the pool is behind: nobody takes the room of what waits there.
func TestShareIsOfTheWholeBlock(t *testing.T) {
	t.Parallel()
	w, clk := newWorld(t, chainA), newLeaping()
	w.engines[chainA].SetPolicy(enginefake.Policy{DA: 400})
	waiting := new(list)
	for nonce := range uint64(3) {
		waiting.add(bundle(item(chainA, toVault(1, chainA, nonce, 0, 0))))
	}
	require.NoError(t, w.build(bg, &list{entries: waiting.entries[:2]}, clk))
	w.engines[chainA].AddToPool(toVault(0, chainA, 0, 1, 0), toVault(0, chainA, 1, 1, 0))
	w.engines[chainA].SetHook(func(_ context.Context, call string) error {
		return map[string]error{"fill": engine.ErrPoolBehind}[call]
	})
	task := w.task(slotTimes(clk.Now()))
	task.Earlier = w.order.Steps
	order, err := w.builder(&list{entries: waiting.entries[2:]}, clk).Build(bg, task)
	require.NoError(t, err)
	require.Empty(t, order.Steps)
	require.Contains(t, order.Waiting[0].Outcome.Result.Failed.Reason, "bundles have had their share")
}

func TestMinimumTip(t *testing.T) {
	t.Parallel()
	public, stuck := toVault(2, chainA, 0, 1000, 0), toVault(3, chainA, 0, 1, 0)
	for name, c := range map[string]struct {
		least int64
		items []sequence.BundleItem
		paid  int // if it is refused
	}{
		"op-geth's default is none": {1, []sequence.BundleItem{item(chainA, toVault(0, chainA, 0, 0, 0))}, -1},
		"at it":                     {10, []sequence.BundleItem{item(chainA, toVault(0, chainA, 0, 10, 0))}, -1},
		"below it":                  {10, []sequence.BundleItem{item(chainA, toVault(0, chainA, 0, 9, 0))}, 189_000},
		"by a payment":              {10, []sequence.BundleItem{item(chainA, toVault(0, chainA, 0, 0, 210_000))}, -1},
		"a wei short":               {10, []sequence.BundleItem{item(chainA, toVault(0, chainA, 0, 0, 209_999))}, 209_999},
		"on another chain":          {10, []sequence.BundleItem{item(chainA, toVault(0, chainA, 0, 0, 0)), item(chainB, toVault(0, chainB, 0, 10, 0))}, 0},
		"by way of the mempool":     {10, []sequence.BundleItem{item(chainA, stuck)}, 21_000},
		"by a stranger's tip":       {10, []sequence.BundleItem{item(chainA, public), item(chainA, toVault(0, chainA, 0, 0, 0))}, 0},
	} {
		w := newWorld(t, chainA, chainB)
		w.block(chainA).FeeRecipient, w.block(chainA).Public = vault, w.engines[chainA]
		w.engines[chainA].SetPolicy(enginefake.Policy{MinTip: c.least})
		w.engines[chainA].AddToPool(public, stuck)
		require.NoError(t, w.build(bg, new(list).add(bundle(c.items...)), newLeaping()))
		outcome := w.order.Bundles[0].Outcome
		if c.paid < 0 {
			require.Equal(t, bundlepool.Execute, outcome.Kind, name)
			continue
		}
		require.Equal(t, bundlepool.Fail, outcome.Kind, name)
		require.Contains(t, outcome.Result.Failed.Reason, fmt.Sprintf("pays the sequencer %d wei, and the minimum tip asks for 210000 wei (10 wei per gas on chain 901)", c.paid))
	}
}

// bridging sends messages from A to B, by bundles or plainly, and returns B's transactions.
func (w *world) bridging(messages uint64, tip int64, bundled bool) (txs []*types.Transaction) {
	waiting := new(list)
	for nonce := range messages {
		raw := enginefake.Sign(users[1], chainA, tipped(nonce, tip), enginefake.Send(chainB))
		if bundled {
			waiting.add(bundle(item(chainA, raw), relayOn(chainB)))
			waiting.entries[nonce].Bid = big.NewInt(tip * enginefake.Gas)
		} else {
			w.engines[chainA].AddToPool(raw)
		}
	}
	require.NoError(w.t, w.build(bg, waiting, newLeaping()))
	for _, raw := range w.seal()[chainB].Transactions {
		txs = append(txs, new(types.Transaction))
		require.NoError(w.t, txs[len(txs)-1].UnmarshalBinary(raw))
	}
	return txs
}

// Stock nodes suggest by the median tip of a full block.
func TestRelaysKeepTheMedianTip(t *testing.T) {
	t.Parallel()
	for _, bundled := range []bool{false, true} {
		for _, c := range []struct {
			plain       uint64
			going, paid int64
			relays      int
			median      int64
		}{
			{plain: 3, going: 1000, relays: 20},
			{plain: 12, going: 1000, relays: 20, median: 1001},
			{plain: 12, going: params.GWei, relays: 2, median: params.GWei}, // beyond the budgets
			{plain: 12, going: params.GWei, paid: 2 * params.GWei, relays: 20, median: params.GWei + 1},
		} {
			if c.paid > 0 && !bundled {
				continue
			}
			w := newWorld(t, chainA, chainB)
			w.policy = all()
			w.policy.SenderGas = relay.DefaultPolicy().SenderGas
			for nonce := range c.plain {
				tx := tipped(nonce, c.going)
				tx.Gas, tx.AccessList = 3_530_000, types.AccessList{{StorageKeys: make([]common.Hash, 1400)}}
				w.engines[chainB].AddToPool(enginefake.Sign(users[0], chainB, tx))
			}
			txs := w.bridging(20, c.paid, bundled)
			require.Len(t, txs, 1+min(int(c.plain), 8)+c.relays, "%+v, bundled: %v", c, bundled)
			slices.SortFunc(txs, (*types.Transaction).GasTipCapCmp)
			require.Equal(t, c.median, txs[len(txs)/2].GasTipCap().Int64(), "%+v, bundled: %v", c, bundled)
			for _, tried := range w.order.Bundles {
				require.NotEqual(t, bundlepool.Fail, tried.Outcome.Kind)
			}
		}
	}
}

func TestBudgetsCountEveryFee(t *testing.T) {
	t.Parallel()
	for _, bundled := range []bool{false, true} {
		relays := func(operatorFee uint64) int {
			w := newWorld(t, chainA, chainB)
			w.policy = relay.Policy{Mode: relay.All, SenderGas: 700_000, SlotGas: 10_000_000}
			w.engines[chainB].SetPolicy(enginefake.Policy{OperatorFee: operatorFee})
			return len(w.bridging(15, 0, bundled)) - 1
		}
		require.Equal(t, 15, relays(0))
		require.Equal(t, 4, relays(5*params.GWei/100), "each uses about 32,000 gas, and costs as much as five times that")
		require.Zero(t, relays(params.GWei))
	}
}

// penniless is a session in which the relayer has no ether for a tip.
type penniless struct{ engine.Session }

func (s penniless) Include(ctx context.Context, raw []byte) (engine.TxResult, error) {
	if tx := new(types.Transaction); tx.UnmarshalBinary(raw) == nil && tx.GasTipCap().Sign() > 0 {
		return engine.TxResult{Raw: raw, Err: core.ErrInsufficientFunds}, nil
	}
	return s.Session.Include(ctx, raw)
}

func (s penniless) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	m, err := engine.ReadMarket(ctx, s.Session, opts)
	m.Waiting = slices.Repeat([]engine.Bid{{Gas: m.Gas / 4, DA: 100, Tip: big.NewInt(params.GWei)}}, 8)
	return m, err
}

// A full block's tip ends no bundle, and bundles' relays do not keep those of plain messages out.
func TestRelayerCannotTip(t *testing.T) {
	t.Parallel()
	w := newWorld(t, chainA, chainB)
	w.policy = all()
	w.block(chainB).Session, w.block(chainB).Stretch = penniless{w.block(chainB).Session}, true
	w.engines[chainA].AddToPool(enginefake.Tx(users[0], chainA, 0, enginefake.Send(chainB), enginefake.Send(chainB)))
	require.Len(t, w.bridging(2, 0, true), 3)
	require.Equal(t, builder.Relayed{Executed: 1, Late: 1}, w.order.Relayed)
	require.Equal(t, bundlepool.Retry, w.order.Bundles[1].Outcome.Kind)
	require.True(t, w.order.Bundles[1].Outcome.Result.Failed.Blameless)
}

// However long the queue and the wait, it costs the leader few attempts.
func TestWaitingForRoomCostsNoTime(t *testing.T) {
	t.Parallel()
	w, waiting, clk, runs := newWorld(t, chainA), new(list), newLeaping(), 0
	w.engines[chainA].SetPolicy(enginefake.Policy{DA: 1000})
	for nonce := range uint64(20) {
		w.engines[chainA].AddToPool(toVault(0, chainA, nonce, 10, 0))
	}
	for i := range int64(400) {
		waiting.add(bundle(item(chainA, toVault(1, chainA, 0, 0, i))))
	}
	w.engines[chainA].SetHook(func(_ context.Context, call string) error {
		if call == "execute" {
			runs++
		}
		return nil
	})
	b := w.builder(waiting, clk)
	b.Share, b.Credit = 1, credit.NewBook(clk.Now)
	var counts []int
	for range 3 {
		runs = 0
		w.again()
		_, err := b.Build(bg, w.task(slotTimes(clk.Now())))
		require.NoError(t, err)
		counts = append(counts, runs)
	}
	require.Equal(t, []int{238, 162, 0}, counts, "5,000,000 gas at a time, and each once")
}

// The leader stalls before a bundle has begun. That bundle is still first after the fills.
func TestStalledLeaderKeepsTheOrder(t *testing.T) {
	t.Parallel()
	w, clk := newWorld(t, chainA), newLeaping()
	w.engines[chainA].SetHook(func(context.Context, string) error {
		w.engines[chainA].SetHook(nil)
		clk.now = clk.now.Add(750 * time.Millisecond)
		return nil
	})
	first, second := bundle(item(chainA, toVault(0, chainA, 0, 0, 0))), bundle(item(chainA, toVault(1, chainA, 0, 0, 0)))
	require.NoError(t, w.build(bg, new(list).add(first, second), clk))
	require.Equal(t, 2, w.executed())
	require.Equal(t, first.Hash(), w.order.Steps[0].Bundle)
}
