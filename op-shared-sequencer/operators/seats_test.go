package operators

import (
	"crypto/ed25519"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func votingKey(n int) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(crypto.Keccak256(fmt.Appendf(nil, "votes %d", n)))
}

// bonded is an entry for an operator whose consensus key can sign.
func bonded(n int, power uint64) Entry {
	o := testOperator(n, power)
	o.ConsensusKey = ConsensusKey(votingKey(n).Public().(ed25519.PublicKey))
	return Entry{Operator: o, Node: fmt.Sprintf("%040d@host:1", n)}
}

// firstAddresses saves the model most of its time.
var firstAddresses = sync.OnceValue(func() (all []common.Address) {
	for i := range 7 {
		all = append(all, testAddress(i))
	}
	return all
})

// followed is a set with a registry, whose heights are slots.
type followed struct {
	*Set
	t require.TestingT
}

func follow(t require.TestingT, powers ...uint64) followed {
	return followAt(t, protocol.Highest(), powers...)
}

func followAt(t require.TestingT, version uint64, powers ...uint64) followed {
	g := testGenesis()
	for i, p := range powers {
		g.Operators = append(g.Operators, bonded(i, p).Operator)
	}
	g.Params = protocol.Default()
	g.Params.Version, g.Params.Registry = version, common.Address{0x1e}
	f := followed{NewSet(g), t}
	f.Boundary(1000)
	return f
}

func (f followed) claim(n int) Claim {
	c, err := SignClaim(f.ID(), uint64(f.Slot()), testKey(n), votingKey(n))
	require.NoError(f.t, err)
	return c
}

func (f followed) try(u Update) error {
	u.From = f.Taken()
	return f.Update(&u, uint64(f.Slot())+1)
}

func (f followed) seal() []Change { return f.Boundary(f.Slot() + 1) }

func (f followed) nextDay() { f.Boundary((f.Slot()/daySeconds + 1) * daySeconds) }

func (f followed) enter(entries ...Entry) {
	require.NoError(f.t, f.try(Update{Entries: entries}))
	f.seal()
}

func (f followed) claims(operators ...int) {
	for _, n := range operators {
		require.NoError(f.t, f.try(Update{Claims: []Claim{f.claim(n)}}))
	}
	f.seal()
}

func (f followed) powers(n int) (powers []uint64) {
	for _, address := range firstAddresses()[:n] {
		o, _ := f.Operator(address)
		powers = append(powers, o.Power)
	}
	return powers
}

func TestAbsentOperatorsGetNoPower(t *testing.T) {
	f := follow(t, 1, 1, 1, 1)
	f.enter(bonded(4, 1), bonded(5, 1), bonded(0, 9))
	require.Empty(t, f.seal())
	require.Equal(t, []uint64{1, 1, 1, 1, 0, 0}, f.powers(6))

	forge := func(height uint64, key, votes int) Claim {
		c, err := SignClaim(f.ID(), height, testKey(key), votingKey(votes))
		require.NoError(t, err)
		return c
	}
	next := uint64(f.Slot()) + 1
	borrowed := forge(next, 5, 4) // operator 5 has signed with operator 4's consensus key, but not for operator 4
	borrowed.Address, borrowed.Signature = testAddress(4), f.claim(4).Signature
	otherSet, err := SignClaim(common.Hash{1}, next, testKey(4), votingKey(4))
	require.NoError(t, err)
	for name, c := range map[string]struct {
		claim Claim
		want  error
	}{
		"another consensus key": {forge(next, 4, 5), ErrClaim},
		"a borrowed signature":  {borrowed, ErrClaim},
		"another set":           {otherSet, ErrClaim},
		"too old":               {forge(next-MaxClaimAge-1, 4, 4), ErrExpiry},
		"ahead":                 {forge(next+1, 4, 4), ErrExpiry},
		"no bond":               {forge(next, 6, 6), ErrNoClaim},
	} {
		before := f.Root()
		require.ErrorIs(t, f.try(Update{Entries: []Entry{bonded(7, 1)}, Claims: []Claim{f.claim(5), c.claim}}), c.want, name)
		require.Equal(t, before, f.Root(), name)
	}
	require.NoError(t, f.try(Update{Claims: []Claim{forge(next-MaxClaimAge, 4, 4)}}))
	f.seal()
	require.Equal(t, []uint64{1, 1, 1, 1, 1, 0}, f.powers(6))
	require.ErrorIs(t, f.try(Update{Claims: []Claim{f.claim(4)}}), ErrNoClaim)
}

func TestNamesAndKeysStayUnique(t *testing.T) {
	f := follow(t, 1, 1, 1)
	twin, namesake := bonded(4, 1), bonded(5, 1)
	twin.Operator.Name, namesake.Operator.Name = "op-3", "op-0"
	f.enter(bonded(3, 1), twin, namesake)
	require.ErrorContains(t, f.try(Update{Claims: []Claim{f.claim(5)}}), "operator op-0")
	require.ErrorContains(t, f.try(Update{Claims: []Claim{f.claim(3), f.claim(4)}}), "operator op-3")

	// A claim is for a name. Its operator must not swap that before it is seated.
	twin.Operator.Name = "op-0"
	require.NoError(t, f.try(Update{Claims: []Claim{f.claim(4)}, Entries: []Entry{twin}}))
	require.Empty(t, f.seal())
	f.claims(3)
	require.Equal(t, []uint64{1, 1, 1, 1, 0, 0}, f.powers(6))
}

func TestInvalidEntriesAreSkipped(t *testing.T) {
	f := follow(t, 1, 1, 1, 1)
	long, keyless := bonded(4, 1), bonded(5, 1)
	long.Operator.Name, keyless.Operator.ConsensusKey = strings.Repeat("n", MaxNameBytes+1), ConsensusKey{}
	f.enter(long.Bounded(), keyless, bonded(6, MaxBondedPower+1), bonded(7, 0), Entry{}, bonded(8, MaxBondedPower))
	require.EqualValues(t, 6, f.Taken())
	require.Len(t, f.Seats(), 1)
	require.ErrorIs(t, f.Update(&Update{From: 5, Entries: []Entry{{}}}, 1), ErrNotApplicable)
	require.ErrorIs(t, NewSet(testGenesis(1)).Update(&Update{Entries: []Entry{{}}}, 1), ErrNotApplicable)
}

func TestFullSet(t *testing.T) {
	f := follow(t, slices.Repeat([]uint64{1}, MaxOperators-1)...)
	for n := MaxOperators - 1; n < MaxOperators+maxSeats; n++ {
		f.enter(bonded(n, 1))
	}
	require.Len(t, f.Seats(), maxSeats)
	require.ErrorIs(t, f.try(Update{Claims: []Claim{f.claim(100), f.claim(101)}}), ErrLimit)
	f.claims(100)
	require.Len(t, f.Operators(), MaxOperators)
	_, err := DecodeSet(f.Encode())
	require.NoError(t, err)
}

// Founders whose bonds give far less than they had go down together. In turn, the last one would be a quorum.
func TestNobodyIsAQuorumOnTheWay(t *testing.T) {
	f := follow(t, 1000, 1000, 1000, 1000)
	f.enter(bonded(0, 1), bonded(1, 1), bonded(2, 1), bonded(3, 1))
	for len(f.seal()) > 0 {
		require.LessOrEqual(t, slices.Max(f.powers(4))-slices.Min(f.powers(4)), uint64(1))
	}
	require.Equal(t, []uint64{1, 1, 1, 1}, f.powers(4))
}

func TestLastOperatorWaitsForASuccessor(t *testing.T) {
	f := follow(t, 1)
	f.enter(bonded(0, 0), bonded(1, 1))
	require.Equal(t, []uint64{1, 0}, f.powers(2))
	f.claims(1)
	f.nextDay()
	f.nextDay()
	require.Equal(t, []uint64{0, 1}, f.powers(2))
	require.Len(t, f.Seats(), 2, "it votes once more")
	f.seal()
	require.Len(t, f.Seats(), 1)
}

func TestApprovalsOnlyRemove(t *testing.T) {
	f := followAt(t, protocol.V2, 1, 1, 1, 1)
	f.enter(bonded(3, 1), Entry{Chain: 903, Operator: Operator{Power: 1}})
	require.Equal(t, []sequence.ChainID{901, 902, 903}, f.Chains())
	for _, c := range []Change{
		{Kind: AddOperator, Operator: testOperator(9, 1)}, {Kind: SetPower, Operator: Operator{Address: testAddress(0), Power: 2}}, {Kind: JoinChain, Chain: 904},
	} {
		c.Expiry = 2000
		signed, err := SignChange(f.ID(), c, testKey(0))
		require.NoError(t, err)
		require.ErrorContains(t, f.Apply(signed, f.Slot()), "op-shared-sequencer registry")
	}
	approve(t, f.Set, Change{Kind: RemoveOperator, Operator: Operator{Address: testAddress(3)}, Expiry: 2000}, f.Slot(), 0, 1, 2)
	approve(t, f.Set, Change{Kind: LeaveChain, Chain: 903, Expiry: 2000}, f.Slot(), 0, 1, 2)
	require.Len(t, f.seal(), 2)
	require.Empty(t, f.seal(), "a dead operator stays out, although it has a bond")
	f.claims(3)
	require.Equal(t, []uint64{1, 1, 1, 1}, f.powers(4))

	f.enter(Entry{Chain: 901}, Entry{Chain: 902})
	require.Equal(t, []sequence.ChainID{902}, f.Chains())
	f.enter(Entry{Chain: 903, Operator: Operator{Power: 1}})
	require.Equal(t, []sequence.ChainID{903}, f.Chains())
}

func TestAnotherRegistryStartsAnew(t *testing.T) {
	f := follow(t, 1)
	f.enter(bonded(1, 1))
	c := Change{Kind: Amend, Expiry: 2000, Amendment: Amendment{Revision: 1, Params: protocol.Default()}}
	signed, err := SignChange(f.ID(), c, testKey(0))
	require.NoError(t, err)
	require.NoError(t, f.Ratify(&Ratification{c, []Signature{signed.Signature}}, f.Slot()))
	require.Zero(t, f.Taken())
	require.Empty(t, f.Seats())
}

// Whatever the registry says, each boundary moves a third at most, nobody gets more than it has claimed, the set survives its
// encoding, and it ends up where the entries and claims put it.
func TestSeatsAgainstModel(t *testing.T) {
	const n = 7
	rapid.Check(t, func(t *rapid.T) {
		power := rapid.OneOf(rapid.Uint64Range(1, 3), rapid.Uint64Range(1, MaxBondedPower))
		founders := rapid.SliceOfN(rapid.OneOf(power, rapid.Just(MaxTotalPower/8)), 1, 4).Draw(t, "founders")
		version := rapid.Uint64Range(protocol.V2, protocol.Highest()).Draw(t, "version")
		f := followAt(t, version, founders...)
		bond, target := make([]uint64, n), f.powers(n)
		seal := func(after sequence.Slot) bool {
			before, total := f.powers(n), f.TotalPower()
			changed := len(f.Boundary(f.Slot()+after)) > 0
			moved := new(big.Int)
			for i, now := range f.powers(n) {
				require.LessOrEqual(t, now, max(before[i], target[i]), "operator %d", i)
				moved.Add(moved, new(big.Int).SetUint64(max(now, before[i])-min(now, before[i])))
			}
			require.LessOrEqual(t, moved.Uint64(), max(1, total/3))
			again, err := DecodeSet(f.Encode())
			require.NoError(t, err)
			require.Equal(t, f.Root(), again.Root())
			return changed
		}
		operator := rapid.IntRange(0, n-1)
		t.Repeat(map[string]func(*rapid.T){
			"entry": func(t *rapid.T) {
				i := operator.Draw(t, "operator")
				bond[i] = rapid.OneOf(rapid.Just(uint64(0)), power).Draw(t, "power")
				target[i] = min(target[i], bond[i])
				require.NoError(t, f.try(Update{Entries: []Entry{bonded(i, bond[i])}}))
			},
			"claim": func(t *rapid.T) {
				i := operator.Draw(t, "operator")
				err := f.try(Update{Claims: []Claim{f.claim(i)}})
				require.Equal(t, bond[i] > target[i], err == nil, "%v", err)
				if err == nil {
					target[i] = bond[i]
				}
			},
			"seal": func(*rapid.T) { seal(1) },
		})
		for i := 0; seal(2 * daySeconds); i++ {
			require.Less(t, i, 200)
		}
		var total uint64
		for _, p := range target {
			total += p
		}
		switch {
		case total == 0:
			require.EqualValues(t, 1, f.TotalPower())
		case version == protocol.V2 || 3*slices.Max(target) < total:
			require.Equal(t, target, f.powers(n))
		default: // some may be held back, but who leaves is gone
			for i, now := range f.powers(n) {
				require.False(t, target[i] == 0 && now > 0, "operator %d", i)
			}
		}
	})
}

func FuzzDecodeUpdate(f *testing.F) {
	set := follow(f, 1, 1, 1)
	set.enter(bonded(3, 2))
	f.Add((&Update{From: 1, Entries: []Entry{bonded(4, 1), bonded(0, 0), {Chain: 901}}, Claims: []Claim{set.claim(3)}}).Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		u, err := DecodeUpdate(data)
		if err != nil {
			require.ErrorIs(t, err, ErrMalformed)
			return
		}
		require.Equal(t, data, u.Encode())
		after := set.Clone()
		if after.Update(u, uint64(set.Slot())) != nil {
			require.Equal(t, set.Root(), after.Root())
		}
		after.Boundary(set.Slot() + 1)
		_, err = DecodeSet(after.Encode())
		require.NoError(t, err)
	})
}

func TestLargestUpdateDecodes(t *testing.T) {
	e := bonded(1, 1<<64-1)
	e.Operator.Name, e.Node, e.Chain = strings.Repeat("n", MaxNameBytes), strings.Repeat("n", MaxNodeBytes), 1<<64-1
	u := &Update{From: 1<<64 - 1, Entries: slices.Repeat([]Entry{e}, MaxUpdateEntries), Claims: slices.Repeat([]Claim{follow(t, 1).claim(0)}, MaxOperators)}
	_, err := DecodeUpdate(u.Encode())
	require.NoError(t, err)
	u.Entries = append(u.Entries, Entry{})
	_, err = DecodeUpdate(u.Encode())
	require.ErrorContains(t, err, "65 entries")
}
