package subsidy

import (
	"math/big"
	"math/rand"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const home, other = sequence.ChainID(901), sequence.ChainID(902)

const gas = 50_000

func bill(paid, loss int64) *fees.Bill {
	b := &fees.Bill{Home: home, Carried: true, Loss: big.NewInt(loss)}
	b.On(home).Own, b.Fees = gas, big.NewInt(paid)
	return b
}

// newBudget holds 0.1 ether.
func newBudget() *Budget { return New(2.4, func(sequence.ChainID, *big.Int, *big.Int) {}) }

func TestTheMultipleFallsAndRecovers(t *testing.T) {
	b := newBudget()
	allows := func(slot sequence.Slot) int64 { return b.At(slot).Allows(bill(1000, 0)).Int64() }
	require.EqualValues(t, 64_000, allows(100))
	b.Count(100, bill(1e16, 75e15))
	require.InDelta(t, 16_000, allows(100), 1)
	require.InDelta(t, 16_000, allows(50), 1, "after a reorg")
	require.InDelta(t, 32_000, allows(100+900), 1)
	require.EqualValues(t, 64_000, allows(1e9))
	require.EqualValues(t, 1, b.At(100).Filled(other))
	require.EqualValues(t, 64_000, (*Budget)(nil).At(1).Allows(bill(1000, 0)).Int64())
}

func TestNoLeaderDrainsItCheaply(t *testing.T) {
	b := newBudget()
	b.Count(1, bill(1000, params.Ether))
	require.Greater(t, b.At(1).Filled(home), 0.999)
	b.Count(1, bill(params.Ether, params.Ether))
	_, _, err := b.At(1).Raise(bill(params.Ether, 1))
	require.ErrorIs(t, err, ErrSpent)
	require.Positive(t, b.At(2).Filled(home), "no work overdraws it")
}

func TestLeastTipsKeepTheLossWithinTheBudget(t *testing.T) {
	b, rng, lost := newBudget(), rand.New(rand.NewSource(1)), int64(0)
	for slot := range sequence.Slot(3600) {
		purse, paid, loss := b.At(slot), rng.Int63n(1e13), rng.Int63n(1<<rng.Intn(54))
		least, enough, err := purse.Raise(bill(paid, loss))
		if err != nil {
			require.Less(t, purse.Allows(bill(params.Ether, 0)).Int64(), loss)
			continue
		}
		paid += least.Int64() * gas
		require.GreaterOrEqual(t, purse.Allows(bill(paid, 0)).Int64(), loss)
		require.True(t, least.Sign() == 0 || purse.Allows(bill(paid-gas, 0)).Int64() < loss && enough.Cmp(least) > 0)
		b.Count(slot, bill(paid, loss))
		lost += loss
	}
	require.LessOrEqual(t, lost, int64(2e17))
	require.Greater(t, lost, int64(1.9e17))
}

func TestRelayStepsHaveATenthForNothing(t *testing.T) {
	b, relays := newBudget(), bill(1, 4e15)
	relays.Carried = false
	for range 2 {
		require.Equal(t, relays.Loss, b.At(1).Allows(relays))
		b.Count(1, relays)
	}
	require.EqualValues(t, 64*92/100, b.At(1).Allows(relays).Int64())
}

func TestOnlyTheSendersFeesAtHomeCount(t *testing.T) {
	ran := func(chain sequence.ChainID, role fees.Role, from int, gas uint64) fees.Tx {
		raw := enginetest.NewChain(chain, 2).Transfer(from, 0, common.Address{})
		tx, err := fees.Ran(chain, role, &engine.TxResult{Raw: raw, GasUsed: gas}, common.Big0) // it tips 100 wei
		require.NoError(t, err)
		return tx
	}
	b := fees.Price(&fees.Work{Txs: []fees.Tx{
		ran(home, fees.Own, 1, 1000), ran(other, fees.Own, 0, 1000), ran(home, fees.Own, 0, 1), ran(home, fees.Carrier, 1, 1), ran(home, fees.Own, 0, 2),
	}}, nil)
	require.EqualValues(t, 64*300, new(Purse).Allows(b).Int64())
}
