package quotes

import (
	"math/big"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const home = sequence.ChainID(901)

func newBoard(slot *sequence.Slot, tip int64) *Board {
	return &Board{
		Chains: []sequence.ChainID{home}, OwnTip: func(sequence.ChainID) *big.Int { return big.NewInt(tip) },
		Subsidy: subsidy.New(1, func(sequence.ChainID, *big.Int, *big.Int) {}),
		Slot:    func() sequence.Slot { return *slot }, Now: func() time.Time { return time.Unix(int64(*slot), 0) },
	}
}

func TestARestartedFollowerCatchesUp(t *testing.T) {
	var slot sequence.Slot
	// Ordinary work that costs the relayer five times its fees. There is more of it than the budget pays for.
	work := &fees.Bill{Home: home, Carried: true, Fees: big.NewInt(1e12), Loss: big.NewInt(5e12)}
	operator, follower := newBoard(&slot, 0), newBoard(&slot, 0)
	for slot = 1; slot < 3604; slot++ {
		if slot == 3600 {
			follower = newBoard(&slot, 0)
		}
		for i := 0; i < 10 && work.Loss.Cmp(operator.Subsidy.At(slot).Allows(work)) <= 0; i++ {
			operator.Subsidy.Count(slot, work)
			follower.Subsidy.Count(slot, work)
		}
		if slot%2 == 0 {
			require.NoError(t, follower.Take(common.Address{1}, operator.Own()))
		}
	}
	want := operator.Subsidy.At(slot).Filled(home)
	require.Less(t, want, 0.1)
	require.InDelta(t, want, follower.Subsidy.At(slot).Filled(home), 1e-6)
}

func TestTheMedianCountsWhileItIsFresh(t *testing.T) {
	slot := sequence.Slot(1)
	follower := newBoard(&slot, 0)
	for i, c := range []struct{ told, want int64 }{{50, 50}, {1e18, 50}, {70, 70}, {0, 50}} {
		require.NoError(t, follower.Take(common.Address{byte(i)}, newBoard(&slot, c.told).Own()))
		require.Equal(t, c.want, follower.GoingTip(home).Int64())
	}
	slot += 11
	require.Zero(t, follower.GoingTip(home).Sign())
}

func TestOneOperatorMovesNothing(t *testing.T) {
	for _, seed := range testflags.Seeds(2000) {
		slot, rng := sequence.Slot(1), rand.New(rand.NewSource(seed))
		follower := newBoard(&slot, 0)
		for i := range byte(2) {
			require.NoError(t, follower.Take(common.Address{i}, newBoard(&slot, 50).Own()))
		}
		lie := quote{home, new(big.Int).Lsh(common.Big1, uint(rng.Intn(300))), uint64(rng.Int63n(2 * full))}
		data, err := rlp.EncodeToBytes(slices.Repeat([]quote{lie}, rng.Intn(6)))
		require.NoError(t, err)
		for range rng.Intn(3) {
			data[rng.Intn(len(data))] = byte(rng.Intn(256))
		}
		if err := follower.Take(common.Address{9}, data); err != nil {
			require.ErrorIs(t, err, ErrMalformed)
		}
		require.EqualValues(t, 50, follower.GoingTip(home).Int64(), "seed %d", seed)
		require.EqualValues(t, 1, follower.Subsidy.At(slot).Filled(home), "seed %d", seed)
	}
}
