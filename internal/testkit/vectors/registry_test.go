package vectors

import (
	"crypto/ed25519"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func votingKey(name string) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(hashOf(name).Bytes()) }

func entry(name string, power uint64) operators.Entry {
	key := operators.ConsensusKey(votingKey(name).Public().(ed25519.PublicKey))
	return operators.Entry{Operator: operators.Operator{Name: name, Address: addressOf(name), ConsensusKey: key, Power: power}, Node: "id@" + name}
}

// blocks makes vectors that are each a sealing block: its update, or no bytes for none, and then the slot's boundary.
type blocks struct {
	t       *testing.T
	genesis *operators.Genesis
	set     *operators.Set
	made    []Vector
	// votedTwice is who the next block has a double vote of, at the height before.
	votedTwice string
	slot       sequence.Slot
}

const height = 1000

func newBlocks(t *testing.T, version uint64, founders ...operators.Entry) *blocks {
	g := genesis()
	g.Operators = nil
	for _, e := range founders {
		g.Operators = append(g.Operators, e.Operator)
	}
	g.Params = version2()
	g.Params.Version, g.Params.Registry = version, addressOf("registry")
	return &blocks{t: t, genesis: g, set: operators.NewSet(g)}
}

func (b *blocks) claim(name, votes string, height uint64) operators.Claim {
	return must(operators.SignClaim(b.set.ID(), height, keyOf(name), votingKey(votes)))
}

func (b *blocks) add(name, breaks string, entries []operators.Entry, claims ...operators.Claim) {
	set := b.set
	v := Vector{Type: "registry update", Name: name, Encoding: []byte{}, Breaks: breaks, Given: Values{"before": set.Encode(), "height": big.NewInt(height).Bytes()}}
	if len(entries)+len(claims) > 0 || breaks != "" {
		v.Encoding = (&operators.Update{From: set.Taken(), Entries: entries, Claims: claims}).Encode()
		u, err := operators.DecodeUpdate(v.Encoding)
		if err == nil {
			err = set.Update(u, height)
		}
		require.Equal(b.t, breaks == "", err == nil, "%s: %v", name, err)
	}
	if b.votedTwice != "" {
		v.Given["votedTwice"] = addressOf(b.votedTwice).Bytes()
		set.Convict(addressOf(b.votedTwice), height-1, height)
		b.votedTwice = ""
	}
	if breaks == "" {
		if b.slot > 0 {
			v.Given["slot"] = new(big.Int).SetUint64(uint64(b.slot)).Bytes()
		}
		set.Boundary(b.slot)
		v.Derived = Values{"root": set.Root().Bytes()}
	}
	b.made = append(b.made, v)
}

func all(entries ...operators.Entry) []operators.Entry { return entries }

func TestSpecBarsAndShares(t *testing.T) {
	b := newBlocks(t, protocol.V3, entry("alice", 10), entry("bob", 10), entry("carol", 10), entry("dave", 10))
	b.add("version 3: three founders bond less", "", all(entry("alice", 1), entry("bob", 1), entry("carol", 2), entry("erin", 500), entry("frank", 6)))
	b.add("version 3: they are held back", "", nil)
	b.add("version 3: a large bond", "", nil, b.claim("erin", "erin", height))
	b.add("version 3: a small one", "", nil, b.claim("frank", "frank", height))
	b.votedTwice = "dave"
	b.add("version 3: a founder votes twice", "", nil)
	b.add("version 3: it bonds", "", all(entry("dave", 5)))
	b.add("version 3: it is barred", "K", nil, b.claim("dave", "dave", height))
	b.votedTwice = "frank"
	b.add("version 3: a bonded operator votes twice", "", nil)
	b.add("version 3: two leave", "", all(entry("alice", 0), entry("bob", 0)))
	for i := range 3 {
		b.slot += day
		b.add(fmt.Sprint("version 3: step ", i+1), "", nil)
	}
	Require(t, "registry3.json", slices.Concat(b.made, pace(t), successors(t)))
}

const day = 86_400

func four(t *testing.T) *blocks {
	return newBlocks(t, protocol.V3, entry("alice", 1), entry("bob", 1), entry("carol", 1), entry("dave", 1))
}

func pace(t *testing.T) []Vector {
	b := four(t)
	b.add("pace: three bond", "", all(entry("erin", 3), entry("frank", 2), entry("grace", 2), entry("alice", 3)))
	b.add("pace: they claim", "", nil, b.claim("erin", "erin", height), b.claim("frank", "frank", height), b.claim("grace", "grace", height), b.claim("alice", "alice", height))
	for i, slot := range []sequence.Slot{1, day - 1, day, 2 * day, 2*day + 1, 5 * day} {
		b.slot = slot
		b.add(fmt.Sprint("pace: step ", i+1), "", nil)
	}
	two := newBlocks(t, protocol.V3, entry("alice", 1), entry("bob", 1))
	two.add("pace: two bond in a set of two", "", all(entry("erin", 1), entry("frank", 1)))
	two.add("pace: one gets in", "", nil, two.claim("erin", "erin", height), two.claim("frank", "frank", height))
	two.add("pace: the other waits", "", nil)
	return append(b.made, two.made...)
}

func successors(t *testing.T) []Vector {
	g := four(t).genesis
	g.Params.RegistryVersion = protocol.RegistryV2
	b := &blocks{t: t, set: operators.NewSet(g)}
	replace := func(name, from, to string) []operators.Entry {
		next := entry(to, 1)
		next.Operator.Name = name
		return all(operators.Entry{Operator: operators.Operator{Address: addressOf(from), ConsensusKey: operators.ConsensusKey(common.BytesToHash(next.Operator.Address[:]))}}, next)
	}
	b.add("successors: three founders bond", "", all(entry("alice", 1), entry("bob", 1), entry("carol", 1)))
	b.add("successors: they replace their keys", "", slices.Concat(replace("alice", "alice", "erin"), replace("bob", "bob", "frank"), replace("carol", "carol", "heidi")))
	b.add("successors: one does so again", "", replace("alice", "erin", "grace"))
	b.add("successors: the keys between", "K", nil, b.claim("erin", "erin", height))
	b.add("successors: two claim", "", nil, b.claim("grace", "grace", height), b.claim("frank", "frank", height))
	b.add("successors: the second takes its place", "", nil)
	b.votedTwice = "carol"
	b.add("successors: a predecessor votes twice", "", nil)
	b.add("successors: its successor is barred", "K", nil, b.claim("heidi", "heidi", height))
	b.add("successors: that one leaves", "", all(operators.Entry{Operator: operators.Operator{Address: addressOf("heidi")}}))

	standing := client.Standing{Registry: g.Params.Registry, Entries: 9, Work: []client.Work{{Address: common.Address{1}, Since: 2, Points: 3}}}
	const time = 1_800_000_000
	return append(b.made, Vector{
		Type: "Standing", Name: "with a time", Encoding: must(rlp.EncodeToBytes(standing)), Value: Fields(standing),
		Given: Values{"time": big.NewInt(time).Bytes()}, Derived: Values{"extension": stamp.Make(time, standing.Hash()).Bytes()},
	})
}

func TestSpecRegistry(t *testing.T) {
	b := newBlocks(t, protocol.V2, entry("alice", 9), entry("bob", 9), entry("carol", 9))
	block, claim := b.add, b.claim
	chain := func(id sequence.ChainID, in uint64) operators.Entry {
		return operators.Entry{Chain: id, Operator: operators.Operator{Power: in}}
	}
	namesake, nameless, spaced := entry("frank", 1), entry("grace", 1), entry("grace", 1)
	namesake.Operator.Name, nameless.Operator.Name, spaced.Node = "bob", "", "a b"

	block("empty", "U", nil)
	block("a space in a node", "U", all(spaced))
	block("a long name", "U", all(entry(strings.Repeat("n", 51), 1)))
	block("joiners, a founder's bond, and entries to skip", "", all(entry("dave", 20), entry("erin", 2), namesake, entry("alice", 4), nameless, entry("heidi", 65536), entry("ivan", 0)))
	block("another consensus key", "K", nil, claim("dave", "erin", height))
	block("an old claim", "K", nil, claim("dave", "dave", height-257))
	block("a taken name", "K", nil, claim("frank", "frank", height))
	block("one claim twice", "K", nil, claim("erin", "erin", height), claim("erin", "erin", height))
	block("two claims, and a founder leaves", "", all(entry("bob", 0)), claim("dave", "dave", height-256), claim("erin", "erin", height))
	for i := range 4 {
		block(fmt.Sprint("step ", i+1), "", nil)
	}
	block("a chain comes, all others go", "", all(chain(901, 0), chain(902, 0), chain(900, 1), chain(904, 0)))
	block("the last chain stays, a bond grows", "", all(chain(900, 0), entry("erin", 3)))
	block("a seated operator claims", "", nil, claim("erin", "erin", height))

	standing := client.Standing{Registry: b.set.Params().Registry, Entries: 9, Work: []client.Work{{Address: common.Address{1}, Since: 2, Points: 3}, {Address: common.Address{4}, Since: 5}}}
	made := append(b.made, Vector{
		Type: "Standing", Name: "of two operators", Encoding: must(rlp.EncodeToBytes(standing)), Value: Fields(standing), Derived: Values{"extension": standing.Hash().Bytes()},
	})
	Require(t, "registry2.json", made)
}
