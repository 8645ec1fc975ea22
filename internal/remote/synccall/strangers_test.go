package synccall_test

import (
	"fmt"
	"math/big"
	"math/rand"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var namedTip = regexp.MustCompile(`a tip of (\d+) wei per gas`)

// proposed has the gas and the tip that wallets get without eth_fillTransaction.
func (n *node) proposed(o order) order {
	o.gas, o.tip = must(n.gateway.EstimateGas(n.ctx, o.call())), must(n.gateway.SuggestGasTipCap(n.ctx))
	return o
}

// sendAsTold sends again with the tip that a refusal names, and says whether there was one.
func (n *node) sendAsTold(o order) (_ *types.Transaction, told bool) {
	err := n.send(o.signed(chainA))
	if err != nil {
		require.Regexp(n.t, namedTip, err)
		o.tip, _ = new(big.Int).SetString(namedTip.FindStringSubmatch(err.Error())[1], 10)
		require.NoError(n.t, n.send(o.signed(chainA)))
	}
	return o.signed(chainA), err != nil
}

func (n *node) relayersEther() *big.Int {
	home, there := n.rollups[chainA].client, n.rollups[chainB].client
	return new(big.Int).Add(must(home.BalanceAt(n.ctx, operator.Addr, nil)), must(there.BalanceAt(n.ctx, operator.Addr, nil)))
}

// From a seed, strangers send what fails for free, aborts, is replaced, or is dear for the operators. Each block has a new user.
func TestNewcomersAmongStrangers(t *testing.T) {
	const blocks = 30
	for _, seed := range testflags.Seeds(11) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			daily := []float64{1, 0.1, 0.05}[seed%3]
			n, rng := newNode(t, daily), rand.New(rand.NewSource(seed))
			n.leader.BundleOrder = []builder.BundleOrder{builder.Arrival, builder.Auction}[rng.Intn(2)]
			had, began := n.relayersEther(), n.clock.Now()
			var waiting []*types.Transaction
			for i := range blocks {
				for range 4 {
					n.annoy(rng, wallets[100+rng.Intn(200)])
				}
				tx, _ := n.sendAsTold(n.proposed(order{from: wallets[i], to: counts}))
				plain := n.proposed(order{from: wallets[50+i], to: staysPut}).signed(chainA)
				require.NoError(t, n.send(plain))
				n.block()
				require.NotNil(t, n.receipt(plain), "block %d has the plain transaction", i)
				if waiting = append(waiting, tx); i >= 2 {
					r, w := n.receipt(waiting[i-2]), n.pool.WalletTxByHash(sequence.ChainID(chainA), waiting[i-2].Hash())
					require.True(t, r != nil && r.Status == 1 || r == nil && strings.Contains(w.Reason, "wei per gas"), "user %d: %+v, %s", i-2, r, w.Reason)
					require.True(t, r != nil || daily < 1, "user %d, while the budget lasts: %s", i-2, w.Reason)
				}
			}
			require.Less(t, n.clock.Since(began), blocks*time.Second*11/10, "slots keep their time")
			lost := had.Sub(had, n.relayersEther())
			require.Equal(t, lost, n.lost, "voters count what the relayer has lost")
			require.LessOrEqual(t, float64(lost.Uint64()), daily*params.Ether*(3600+blocks)/(24*3600))
		})
	}
}

// annoy ignores refusals.
func (n *node) annoy(rng *rand.Rand, from enginetest.Account) {
	o := order{from: from, to: catches, nonce: must(n.gateway.PendingNonceAt(n.ctx, from.Addr)), gas: 60_000 + uint64(rng.Intn(10_000)), tip: wide(100 * params.GWei)}
	unmeasured := func() {
		_, _ = n.pool.Add(bundlepool.WalletTxBundle(sequence.ChainID(chainA), must(o.signed(chainA).MarshalBinary()), n.slot+100))
	}
	switch rng.Intn(7) {
	case 0, 1: // it fails for free
		o.insists = true
		unmeasured()
		return
	case 2: // it aborts, and pays little
		o.tip = common.Big1
	case 3: // a bid behind a gap
		o.nonce += 2
	case 4: // a bid that is taken back
		_ = n.send(o.signed(chainA))
		o.to, o.gas, o.tip = from.Addr, params.TxGas, fees.For(2, o.tip)
	case 5: // the vault's owner drains the budget
		o.to, o.work, o.gas, o.tip = works, uint64(1+rng.Intn(1_400_000)), 300_000, wide(params.GWei)
	case 6:
		o.to, o.work, o.gas, o.tip = works, 4_000_000, 600_000, common.Big1
		unmeasured()
		return
	}
	_ = n.send(o.signed(chainA))
}

func TestTheGatewayNamesThePrice(t *testing.T) {
	n := newNode(t, 0.002)
	heavy := func(i int) order { return order{from: wallets[i], to: works, work: 1_400_000} }
	runs := func(tx *types.Transaction) {
		t.Helper()
		n.block()
		require.EqualValues(t, 1, n.receipt(tx).Status)
	}
	for i := range 2 {
		tx, told := n.sendAsTold(n.proposed(heavy(i)))
		require.False(t, told, "the usual tip is enough while the budget is well filled")
		runs(tx)
	}
	n.subsidy.SetFilled(n.slot, sequence.ChainID(chainA), 0)
	require.ErrorContains(t, n.send(n.proposed(heavy(2)).signed(chainA)), "more than the operators' budget for this chain has left")

	n.subsidy = subsidy.New(1, func(sequence.ChainID, *big.Int, *big.Int) {})
	n.subsidy.SetFilled(n.slot, sequence.ChainID(chainA), 0.04)
	n.restart()
	cheap := heavy(2).call()
	cheap.GasTipCap, cheap.GasFeeCap = common.Big1, wide(params.GWei)
	_, err := n.gateway.EstimateGas(n.ctx, cheap)
	require.Regexp(t, namedTip, err)
	tx, told := n.sendAsTold(n.proposed(heavy(2)))
	require.True(t, told)
	runs(tx)

	var filled struct{ Raw hexutil.Bytes }
	call := map[string]any{"from": wallets[2].Addr, "to": works, "data": hexutil.Bytes(cheap.Data), "value": nil}
	require.NoError(t, n.gateway.Client().Call(&filled, "eth_fillTransaction", call))
	tx = must(types.SignTx(enginetest.Decode(t, filled.Raw), types.LatestSignerForChainID(wide(chainA)), wallets[2].Key))
	require.NoError(t, n.send(tx))
	runs(tx)

	low := must(n.pool.Add(bundlepool.WalletTxBundle(sequence.ChainID(chainA), must(n.proposed(heavy(3)).signed(chainA).MarshalBinary()), n.slot+9)))
	require.Empty(t, n.block().Steps, "the operator's price is no reason to run it alone")
	require.Regexp(t, `raise its tip on chain 901 by \d+ wei per gas`, must(n.pool.Status(low)).Failure.Reason)
}

func TestAnAbortRunsAloneUnlessItInsists(t *testing.T) {
	n := newNode(t, 0)
	o := n.proposed(order{from: wallets[0], to: catches})
	must(n.gateway.CallContract(n.ctx, o.call(), nil))
	o.insists = true
	_, err := n.gateway.EstimateGas(n.ctx, o.call())
	require.ErrorContains(t, err, "4500000 gas on chain 902, whatever its own limit")
	require.ErrorContains(t, n.send(o.signed(chainA)), "was dropped and cost nothing")
	o.insists = false
	require.NoError(t, n.send(o.signed(chainA)))
	require.Len(t, n.block().Steps, 1)
	require.EqualValues(t, 1, n.receipt(o.signed(chainA)).Status)
}

func TestNoFixedCountOfRemoteWrites(t *testing.T) {
	n := newNode(t, 0)
	for _, from := range wallets[:200] {
		require.NoError(t, n.send(order{from: from, to: counts, gas: 100_000, tip: common.Big1}.signed(chainA)))
	}
	executed := 0
	for steps := 1; steps > 0; executed += steps / 4 {
		steps = len(n.subblock().Steps)
	}
	require.Equal(t, 200, executed, "in one block")
}
