package operators

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// followSecond is a set of bonded founders with a second registry.
func followSecond(t require.TestingT, powers ...uint64) followed {
	f := follow(t, powers...)
	f.params.RegistryVersion = protocol.RegistryV2
	for i, p := range powers {
		f.enter(bonded(i, p))
	}
	return f
}

// replacement is what OperatorRegistryV2.replace adds for the bond that an operator has founded.
func replacement(founder, from, to int, power uint64) []Entry {
	next := bonded(to, power)
	next.Operator.Name = bonded(founder, power).Operator.Name
	return []Entry{{Operator: Operator{Address: testAddress(from), ConsensusKey: ConsensusKey(common.BytesToHash(next.Operator.Address[:]))}}, next}
}

func TestSuccessorTakesThePlaceAtOnce(t *testing.T) {
	f := followSecond(t, 5, 5, 5, 5)
	for _, e := range replacement(0, 0, 4, 5) { // an update may end between the two
		f.enter(e)
		require.Equal(t, []uint64{5, 5, 5, 5, 0}, f.powers(5))
	}
	f.enter(replacement(0, 4, 5, 5)...) // the holder has lost those keys
	require.ErrorIs(t, f.try(Update{Claims: []Claim{f.claim(4)}}), ErrNoClaim)
	f.enter(replacement(1, 1, 6, 5)...)
	f.claims(5, 6)
	require.EqualValues(t, 20, f.TotalPower())
	require.Len(t, f.seal(), 2, "one in each slot")
	require.Equal(t, []uint64{0, 0, 5, 5, 0, 5, 5}, f.powers(7))
	require.True(t, f.near(f.pace.Yesterday), "the same hands")
	f.seal()
	require.Len(t, f.Seats(), 4)
}

func TestSuccessorInheritsWhatEndsASeat(t *testing.T) {
	f := followSecond(t, 1, 1, 1, 1)
	f.enter(replacement(0, 0, 4, 1)...)
	f.enter(Entry{Operator: Operator{Address: testAddress(4)}})
	require.Equal(t, []uint64{0, 1, 1, 1, 0}, f.powers(5), "the bond has left, or was slashed")

	f = followSecond(t, 1, 1, 1, 1)
	f.enter(replacement(0, 0, 4, 1)...)
	require.NoError(t, f.try(Update{Claims: []Claim{f.claim(4)}}))
	f.Convict(testAddress(0), 1, 2)
	f.settle()
	f.enter(replacement(0, 4, 5, 1)...)
	require.ErrorContains(t, f.try(Update{Claims: []Claim{f.claim(5)}}), "readmit "+testAddress(0).Hex())
	require.Equal(t, []uint64{0, 1, 1, 1, 0, 0}, f.powers(6))
	approve(t, f.Set, Change{Kind: Readmit, Operator: Operator{Address: testAddress(0)}, Expiry: 2000}, f.Slot(), 1, 2, 3)
	f.seal()
	f.claims(5)
	require.Equal(t, []uint64{0, 1, 1, 1, 0, 1}, f.powers(6))
}

func TestSuccessorNeedsAnotherConsensusKey(t *testing.T) {
	f := followSecond(t, 1, 1, 1, 1)
	entries := replacement(0, 0, 4, 1)
	entries[1].Operator.ConsensusKey = bonded(0, 1).Operator.ConsensusKey
	f.enter(entries...)
	_, err := f.Claimable(testAddress(4))
	require.ErrorContains(t, err, "has this name or consensus key")
}

// In any order of replacements and claims, each bond has its whole power at one key, whose node has claimed it.
func TestReplacementsMoveNoPower(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		powers := rapid.SliceOfN(rapid.Uint64Range(1, 9), 1, 4).Draw(t, "founders")
		f := followSecond(t, powers...)
		present, next, running := []int{0, 1, 2, 3}, len(powers), map[common.Address]int{}
		for i := range powers {
			running[testAddress(i)] = i
		}
		for range 12 {
			switch bond := rapid.IntRange(0, len(powers)-1).Draw(t, "bond"); rapid.IntRange(0, 2).Draw(t, "action") {
			case 0:
				require.NoError(t, f.try(Update{Entries: replacement(bond, present[bond], next, powers[bond])}))
				present[bond] = next
				next++
			case 1:
				if _, runs := running[testAddress(present[bond])]; !runs {
					require.NoError(t, f.try(Update{Claims: []Claim{f.claim(present[bond])}}))
					running[testAddress(present[bond])] = bond
				}
			default:
				f.seal()
				again, err := DecodeSet(f.Encode())
				require.NoError(t, err)
				f.Set = again
			}
			require.Len(t, f.operators, len(powers))
			for _, o := range f.operators {
				require.Contains(t, running, o.Address)
				require.Equal(t, powers[running[o.Address]], o.Power)
			}
		}
	})
}

func TestSeatsOutlastAChangeOfRegistry(t *testing.T) {
	f := follow(t, 1)
	f.enter(bonded(0, 1000), bonded(1, 1)) // it has not claimed that power
	params := f.Params()
	params.Registry = common.Address{0x2e}
	params.RegistryVersion = protocol.RegistryV2
	c := Change{Kind: Amend, Expiry: 2000, Amendment: Amendment{Revision: 1, Params: params}}
	signed, err := SignChange(f.ID(), c, testKey(0))
	require.NoError(t, err)
	require.NoError(t, f.Ratify(&Ratification{c, []Signature{signed.Signature}}, f.Slot()))
	require.Empty(t, f.seal())
	again, err := DecodeSet(f.Encode())
	require.NoError(t, err)
	require.Zero(t, again.Taken())
	require.Equal(t, []Seat{{Operator: bonded(0, 1).Operator, Node: bonded(0, 1).Node, Granted: 1}}, again.Seats(), "its node stays a peer, and the old bond raises nothing")
}

// The holder moves a bond through the key of a seated founder, who has a lower or a higher address.
func TestNoSeatOutlastsItsBond(t *testing.T) {
	for _, pair := range [][2]int{{0, 1}, {1, 0}} {
		f := follow(t, 1, 1, 1, 1, 1, 1, 1)
		f.params.RegistryVersion = protocol.RegistryV2
		own, founder := pair[0], pair[1]
		f.enter(bonded(own, 1))
		require.NoError(t, f.try(Update{Entries: append(replacement(own, own, founder, 1), replacement(own, founder, 7, 1)...)}))
		f.enter(Entry{Operator: Operator{Address: testAddress(7)}})
		f.settle()
		require.Zero(t, f.powers(7)[own])
	}
}

func TestOneSuccessionADay(t *testing.T) {
	f := followSecond(t, 1, 1, 1, 1)
	for from, to := 0, 4; to < 6; from, to = to, to+1 {
		f.enter(replacement(0, from, to, 1)...)
		f.claims(to)
	}
	require.Equal(t, []uint64{0, 1, 1, 1, 1, 0}, f.powers(6))
	at, _ := f.roster.seat(testAddress(4))
	since := f.roster.Seats[at].Since
	require.Empty(t, f.Boundary(since+daySeconds-1))
	f.Boundary(since + daySeconds)
	require.Equal(t, []uint64{0, 1, 1, 1, 0, 1}, f.powers(6))
}
