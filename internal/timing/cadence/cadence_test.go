package cadence

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

func TestAgainstCountedSlots(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		chains, ids := Chains{}, []sequence.ChainID{}
		for id := range sequence.ChainID(rapid.IntRange(1, 4).Draw(t, "chains")) {
			chains[id] = Cadence{rapid.Uint64Range(0, 99).Draw(t, "genesis"), rapid.Uint64Range(1, 12).Draw(t, "block time")}
			ids = append(ids, id)
		}
		const longestPeriod = 27720 // of block times up to 12
		var common []uint64
		for slot := uint64(100); slot < 100+2*longestPeriod && len(common) < 2; slot++ {
			all := true
			for _, id := range ids {
				all = all && (slot-chains[id].Genesis)%chains[id].BlockTime == 0
			}
			if all {
				common = append(common, slot)
			}
		}
		if len(common) == 0 {
			require.ErrorIs(t, chains.Check(ids...), ErrNeverMeet)
			return
		}
		require.NoError(t, chains.Check(ids...))
		require.Equal(t, common[1]-common[0], chains.Period(ids...))
	})
}

func TestUnknownAndHugeCadences(t *testing.T) {
	chains := Chains{1: {1, math.MaxUint64}, 2: {0, math.MaxUint64 - 1}}
	require.NoError(t, chains.Check(1, 2, 3))
	require.Equal(t, uint64(math.MaxUint64), chains.Period(1, 2))
	require.Equal(t, uint64(1), Chains(nil).Period(1, 2))
}

func TestAdviceNamesEachPairOnce(t *testing.T) {
	chains := Chains{901: {1000, 2}, 902: {1001, 4}, 903: {1001, 5}}
	require.Empty(t, chains.Advice(901))
	require.Empty(t, chains.Advice(903))
	require.Len(t, chains.Advice(902), 1)
	require.Contains(t, chains.Advice(902)[0], "chains 901 and 902 never have a block in the same slot: their blocks come every 2 s from 1000 on, and every 4 s from 1001 on")
}
