package operators

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// strangers bond for operators 4 to 12, and claim.
func (f followed) strangers() {
	var u Update
	for i := 4; i < 13; i++ {
		require.NoError(f.t, f.try(Update{Entries: []Entry{bonded(i, 1)}}))
		u.Claims = append(u.Claims, f.claim(i))
	}
	require.NoError(f.t, f.try(u))
	f.settle()
}

func TestNineBondsTakeDays(t *testing.T) {
	f := follow(t, 1, 1, 1, 1)
	f.Boundary(10*daySeconds - 100) // just before midnight
	f.strangers()
	totals := []uint64{f.TotalPower()}
	for range 8 {
		f.nextDay()
		f.settle()
		totals = append(totals, f.TotalPower())
	}
	require.Equal(t, []uint64{5, 5, 7, 7, 10, 10, 13, 13, 13}, totals)

	old := followAt(t, protocol.V2, 1, 1, 1, 1)
	old.strangers()
	require.EqualValues(t, 13, old.TotalPower(), "version 2 is frozen")
}

func TestDisplacedOperatorsLeaveSlowly(t *testing.T) {
	f := follow(t, 1, 1, 1, 1, 1, 1, 1)
	f.enter(bonded(0, 0), bonded(1, 0), bonded(2, 0), bonded(3, 0), bonded(4, 0), bonded(5, 0), Entry{Chain: 901})
	f.settle()
	require.EqualValues(t, 5, f.TotalPower())
	require.Equal(t, []sequence.ChainID{902}, f.Chains(), "a chain opts out at once")

	f.Convict(testAddress(6), 1, 2)
	f.settle()
	require.Zero(t, f.powers(7)[6], "nor does a bar wait")
	require.EqualValues(t, 4, f.TotalPower())
}

// Whatever the registry says, those who had no power 24 hours ago, nor at the midnight before that, have less than a third.
func TestNewcomersStayBelowAThird(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		power := rapid.OneOf(rapid.Uint64Range(1, 3), rapid.Uint64Range(1, MaxBondedPower))
		f := follow(t, slices.Repeat([]uint64{power.Draw(t, "founders")}, 4)...)
		atStart := map[sequence.Slot][]uint64{0: f.powers(7)}
		for range 30 {
			i := rapid.IntRange(0, 6).Draw(t, "operator")
			require.NoError(t, f.try(Update{Entries: []Entry{bonded(i, rapid.OneOf(rapid.Just(uint64(0)), power).Draw(t, "bond"))}}))
			if _, err := f.Claimable(firstAddresses()[i]); err == nil {
				require.NoError(t, f.try(Update{Claims: []Claim{f.claim(i)}}))
			}
			slot := f.Slot() + rapid.SampledFrom([]sequence.Slot{1, 1, 1, daySeconds / 3, daySeconds}).Draw(t, "wait")
			if day := slot / daySeconds; atStart[day] == nil {
				atStart[day] = f.powers(7)
			}
			f.Boundary(slot)
			var newcomers uint64
			for i, was := range atStart[max(slot/daySeconds, 1)-1] {
				if was == 0 {
					newcomers += f.powers(7)[i]
				}
			}
			smallest := newcomers == 1 && f.TotalPower() <= 3
			require.True(t, 3*newcomers < f.TotalPower() || smallest, "%v after %v", f.powers(7), atStart)
		}
	})
}

// Four founders of power 1 bond about the same. The pace leaves none of them with a third overnight.
func TestFoundersRestBelowAThird(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f, bonds := follow(t, 1, 1, 1, 1), rapid.SliceOfN(rapid.Uint64Range(90, 120), 4, 4).Draw(t, "bonds")
		var u Update
		for i, bond := range bonds {
			require.NoError(t, f.try(Update{Entries: []Entry{bonded(i, bond)}}))
			u.Claims = append(u.Claims, f.claim(i))
		}
		require.NoError(t, f.try(u))
		f.settle()
		require.Equal(t, bonds, f.powers(4))
	})
}
