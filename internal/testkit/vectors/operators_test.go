package vectors

import (
	"crypto/ed25519"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var founders = []string{"alice", "bob", "carol", "dave"}

func operator(name string) operators.Operator {
	key := ed25519.NewKeyFromSeed(hashOf(name).Bytes()).Public().(ed25519.PublicKey)
	return operators.Operator{Name: name, Address: addressOf(name), ConsensusKey: operators.ConsensusKey(key), Power: 1}
}

func genesis() *operators.Genesis {
	g := &operators.Genesis{Set: "vectors", Time: time.Unix(slot, 1), Chains: []sequence.ChainID{902, 901}}
	for _, name := range founders {
		g.Operators = append(g.Operators, operator(name))
	}
	return g
}

func signed(leader string, height uint64, sub *sequence.Subblock) *operators.SignedSubblock {
	return must(operators.SignSubblock(genesis().ID(), height, sub, keyOf(leader)))
}

// rival is another subblock with the view of opening.
func rival() *sequence.Subblock {
	sub := opening()
	sub.Steps = nil
	return sub
}

func TestSpecSet(t *testing.T) {
	g := genesis()
	set := operators.NewSet(g)
	given := Values{"set": g.ID().Bytes()}
	made := []Vector{{
		Type: "Genesis", Name: "four operators", Derived: Values{"id": g.ID().Bytes(), "root": set.Root().Bytes()},
		Encoding: list(g.Set, uint64(g.Time.UnixNano()), set.Operators(), set.Chains()),
	}}
	for i, c := range []operators.Change{
		{Kind: operators.AddOperator, Operator: operator("erin")},
		{Kind: operators.RemoveOperator, Operator: operators.Operator{Address: addressOf("dave")}},
		{Kind: operators.SetPower, Operator: operators.Operator{Address: addressOf("bob"), Power: 2}},
		{Kind: operators.JoinChain, Chain: 903},
		{Kind: operators.LeaveChain, Chain: 901},
	} {
		c.Nonce = uint64(i)
		c.Expiry = slot + 3600
		var approval *operators.SignedChange
		for n := range 3 {
			approval = must(operators.SignChange(g.ID(), c, keyOf(founders[(i+n)%len(founders)])))
			require.NoError(t, set.Apply(must(operators.DecodeSignedChange(approval.Encode())), slot))
		}
		made = append(made, Vector{
			Type: "SignedChange", Name: c.Kind.String(), Encoding: approval.Encode(), Value: Fields(approval), Given: given,
			Derived: Values{"id": c.ID().Bytes(), "signer": must(approval.Signer(g.ID())).Bytes()},
		})
		approval.Change.Kind++ // no two neighbouring kinds but join and leave have the same fields
		if _, err := operators.DecodeSignedChange(approval.Encode()); err != nil {
			made = append(made, Vector{Type: "SignedChange", Name: c.Kind.String() + " as the next kind", Encoding: approval.Encode(), Given: given, Breaks: "C"})
		}
	}
	for _, name := range []string{"five changes with a quorum", "after the boundary: two changes were over the budget"} {
		made = append(made, Vector{Type: "Set", Name: name, Encoding: set.Encode(), Derived: Values{"root": must(operators.DecodeSet(set.Encode())).Root().Bytes()}})
		set.Boundary(slot)
	}
	Require(t, "set.json", made)
}

func TestSpecSignatures(t *testing.T) {
	id := genesis().ID()
	var made []Vector
	subblock := func(name, breaks string, s *operators.SignedSubblock) {
		v := Vector{Type: "SignedSubblock", Name: name, Encoding: s.Encode(), Given: Values{"set": id[:]}, Breaks: breaks}
		read, err := operators.DecodeSignedSubblock(v.Encoding, operators.DefaultLimits)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Derived = Values{"view": operators.View(read.Subblock).Bytes(), "digest": read.Digest(id).Bytes(), "signer": must(read.Leader(id)).Bytes()}
		}
		made = append(made, v)
	}
	first := signed("alice", 1, opening())
	evidence := func(name, breaks string, second *operators.SignedSubblock) {
		e := &operators.Evidence{
			Height: 1, View: operators.View(first.Subblock), Hashes: [2]common.Hash{first.Hash(), second.Hash()},
			Signatures: [2]operators.Signature{first.Signature, second.Signature},
		}
		v := Vector{Type: "Evidence", Name: name, Encoding: e.Encode(), Given: Values{"set": id[:]}, Breaks: breaks}
		signer, err := e.Check(id)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Value = Fields(must(operators.DecodeEvidence(v.Encoding)))
			v.Derived = Values{"signer": signer[:]}
		}
		made = append(made, v)
	}
	raw := signed("alice", 1, rival())
	raw.Signature[64] -= 27
	high := signed("alice", 1, rival())
	s := high.Signature[32:64]
	new(big.Int).Sub(crypto.S256().Params().N, new(big.Int).SetBytes(s)).FillBytes(s)
	high.Signature[64] = 27 + 28 - high.Signature[64]

	subblock("opening", "", first)
	subblock("sealing", "", signed("bob", 2, sealing()))
	subblock("height 0", "H", signed("bob", 0, sealing()))
	subblock("raw v", "SIG", raw)
	subblock("high s", "SIG", high)
	evidence("equivocation", "", signed("alice", 1, rival()))
	evidence("one subblock", "V", first)
	evidence("two signers", "V", signed("bob", 1, rival()))
	evidence("two heights", "V", signed("alice", 2, rival()))
	evidence("raw v", "SIG", raw)
	evidence("high s", "SIG", high)
	Require(t, "signatures.json", made)
}
