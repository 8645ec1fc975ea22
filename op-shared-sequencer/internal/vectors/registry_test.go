package vectors

import (
	"crypto/ed25519"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func votingKey(name string) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(hashOf(name).Bytes()) }

func entry(name string, power uint64) operators.Entry {
	key := operators.ConsensusKey(votingKey(name).Public().(ed25519.PublicKey))
	return operators.Entry{Operator: operators.Operator{Name: name, Address: addressOf(name), ConsensusKey: key, Power: power}, Node: "id@" + name}
}

// Each vector is a sealing block: its update, or no bytes for none, and then the slot's boundary.
func TestSpecRegistry(t *testing.T) {
	const height = 1000
	g := genesis()
	g.Operators = []operators.Operator{entry("alice", 9).Operator, entry("bob", 9).Operator, entry("carol", 9).Operator}
	g.Params = protocol.Default()
	g.Params.Registry = addressOf("registry")
	set := operators.NewSet(g)
	claim := func(name, votes string, height uint64) operators.Claim {
		return must(operators.SignClaim(set.ID(), height, keyOf(name), votingKey(votes)))
	}

	var made []Vector
	block := func(name, breaks string, entries []operators.Entry, claims ...operators.Claim) {
		v := Vector{Type: "registry update", Name: name, Encoding: []byte{}, Breaks: breaks, Given: Values{"before": set.Encode(), "height": big.NewInt(height).Bytes()}}
		if len(entries)+len(claims) > 0 || breaks != "" {
			v.Encoding = (&operators.Update{From: set.Taken(), Entries: entries, Claims: claims}).Encode()
			u, err := operators.DecodeUpdate(v.Encoding)
			if err == nil {
				err = set.Update(u, height)
			}
			require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		}
		if breaks == "" {
			set.Boundary(0)
			v.Derived = Values{"root": set.Root().Bytes()}
		}
		made = append(made, v)
	}
	all := func(entries ...operators.Entry) []operators.Entry { return entries }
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

	standing := client.Standing{Registry: g.Params.Registry, Entries: 9, Work: []client.Work{{Address: common.Address{1}, Since: 2, Points: 3}, {Address: common.Address{4}, Since: 5}}}
	made = append(made, Vector{
		Type: "Standing", Name: "of two operators", Encoding: must(rlp.EncodeToBytes(standing)), Value: Fields(standing), Derived: Values{"extension": standing.Hash().Bytes()},
	})
	Require(t, "registry2.json", made)
}
