package operators

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func (f followed) settle() {
	for i := 0; len(f.seal()) > 0; i++ {
		require.Less(f.t, i, 200)
	}
}

func TestFoundersBondOneAfterTheOther(t *testing.T) {
	f := follow(t, 1, 1, 1, 1)
	for i, want := range [][]uint64{{1, 1, 1, 1}, {1, 1, 1, 1}, {10, 10, 10, 1}, {10, 10, 10, 10}} {
		f.enter(bonded(i, 10))
		f.claims(i)
		f.settle()
		require.Equal(t, want, f.powers(4))
	}
	f = follow(t, 10, 10, 10, 10)
	for i := range 4 {
		f.enter(bonded(i, 1))
		f.settle()
		require.Less(t, 3*slices.Max(f.powers(4)), f.TotalPower(), "%v", f.powers(4))
	}
	require.Equal(t, []uint64{1, 1, 1, 1}, f.powers(4))

	f = followAt(t, protocol.V2, 10, 10, 10, 10)
	f.enter(bonded(0, 1), bonded(1, 1), bonded(2, 1))
	f.settle()
	require.Equal(t, []uint64{1, 1, 1, 10}, f.powers(4), "version 2 is frozen")
}

// While nobody leaves, no order of entries and claims leaves one of four or more with a third, or makes it a quorum on the way.
func TestNobodyRisesToAThird(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		power := rapid.OneOf(rapid.Uint64Range(1, 12), rapid.Uint64Range(1, MaxBondedPower))
		f := follow(t, slices.Repeat([]uint64{power.Draw(t, "founders")}, 4)...)
		for range rapid.IntRange(1, 8).Draw(t, "entries") {
			i := rapid.IntRange(0, 6).Draw(t, "operator")
			require.NoError(t, f.try(Update{Entries: []Entry{bonded(i, power.Draw(t, "bond"))}}))
			_ = f.try(Update{Claims: []Claim{f.claim(i)}})
			for len(f.seal()) > 0 {
				require.Less(t, 2*slices.Max(f.powers(7)), f.TotalPower(), "%v", f.powers(7))
			}
			require.Less(t, 3*slices.Max(f.powers(7)), f.TotalPower(), "%v", f.powers(7))
			f.Boundary(f.Slot() + sequence.Slot(daySeconds*rapid.IntRange(0, 2).Draw(t, "days")))
			f.settle()
			require.Less(t, 3*slices.Max(f.powers(7)), f.TotalPower(), "%v", f.powers(7))
		}
	})
}

func TestBars(t *testing.T) {
	f := follow(t, 1, 1, 1, 1, 1)
	f.enter(bonded(3, 1))
	readmit := func(n int, nonce uint64) {
		approve(t, f.Set, Change{Kind: Readmit, Operator: Operator{Address: testAddress(n)}, Expiry: 2000, Nonce: nonce}, f.Slot(), 0, 1, 2)
		f.seal()
	}
	barred := func(n int) {
		t.Helper()
		f.settle()
		require.ErrorContains(t, f.try(Update{Claims: []Claim{f.claim(n)}}), "operators propose readmit")
		require.Zero(t, f.powers(5)[n])
		again, err := DecodeSet(f.Encode())
		require.NoError(t, err)
		require.True(t, again.barred(testAddress(n)))
	}
	approve(t, f.Set, Change{Kind: RemoveOperator, Operator: Operator{Address: testAddress(3)}, Expiry: 2000}, f.Slot(), 0, 1, 2, 4)
	barred(3)
	f.enter(bonded(3, 0))
	f.settle()
	f.enter(bonded(3, 1))
	barred(3) // also with a new bond
	readmit(3, 1)
	require.Zero(t, f.powers(5)[3], "its node has to claim the seat")
	f.claims(3)
	require.EqualValues(t, 1, f.powers(5)[3])

	f.Convict(testAddress(4), 90, 100) // a founder without a bond, which bonds at once
	f.enter(bonded(4, 1))
	barred(4)
	readmit(4, 2)
	f.claims(4)
	f.Convict(testAddress(4), 100, 200)
	f.settle()
	require.EqualValues(t, 1, f.powers(5)[4], "what was known before it was readmitted")
	f.Convict(testAddress(4), 101, 200)
	barred(4)

	for i := range 2 * maxBars {
		f.Convict(common.Address{1, byte(i), byte(i >> 8)}, 1, 300)
	}
	require.Len(t, f.bars, maxBars)
}

func TestBarsNeedVersion3AndARegistry(t *testing.T) {
	f := follow(t, 1, 1, 1, 1)
	f.Convict(testAddress(3), 1, 2) // before the first entry
	again, err := DecodeSet(f.Encode())
	require.NoError(t, err)
	require.Equal(t, f.Root(), again.Root())
	f.settle()
	require.Equal(t, []uint64{1, 1, 1, 0}, f.powers(4))

	old, open := followAt(t, protocol.V2, 1, 1, 1, 1), follow(t, 1, 1, 1, 1)
	open.params.Registry = common.Address{}
	for _, f := range []followed{old, open} {
		before := f.Root()
		f.Convict(testAddress(3), 1, 2)
		require.Equal(t, before, f.Root())
		signed, err := SignChange(f.ID(), Change{Kind: Readmit, Operator: Operator{Address: testAddress(3)}, Expiry: 2000}, testKey(0))
		require.NoError(t, err)
		require.ErrorContains(t, f.Apply(signed, f.Slot()), "is not barred")
	}
}
