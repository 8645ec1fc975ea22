package agreed

import (
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/vectors"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestSpecConsensus(t *testing.T) {
	set, err := operators.DecodeSet(vectors.First(t, "set.json", "Set").Encoding)
	require.NoError(t, err)
	g := &operators.Genesis{Set: "vectors", Time: time.Unix(1_800_000_000, 1), Operators: set.Operators(), Chains: set.Chains()}
	require.Equal(t, set.ID(), g.ID())
	vectors.Require(t, "consensus.json", slices.Concat(extensionVectors(t), gossipVectors(t, g), agreementVectors(t, g)))
}

// extensionAdder returns a function that appends the vector of a vote's extension. One that breaks a rule must not decode.
func extensionAdder(t *testing.T, made *[]vectors.Vector, kind string, version uint64) func(name, breaks string, data []byte) {
	return func(name, breaks string, data []byte) {
		v := vectors.Vector{Type: kind, Name: name, Encoding: data, Breaks: breaks}
		e, err := DecodeExtension(data, version)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Derived = vectors.Values{"chains": encodeReady(e.Ready), "lane": e.Lane}
		}
		*made = append(*made, v)
	}
}

func TestSpecFramedVotes(t *testing.T) {
	var made []vectors.Vector
	add := extensionAdder(t, &made, "framed vote extension", protocol.V2)
	ready := protocol.Frame{Kind: frameReady, Data: encodeReady([]sequence.ChainID{901, 902})}
	add("no chain is ready", "", Extension{}.Encode(protocol.V2))
	add("with shares", "", Extension{Ready: []sequence.ChainID{901}, Lane: vectors.First(t, "lane.json", "LaneVote").Encoding}.Encode(protocol.V2))
	add("with an unknown kind", "", protocol.Frames{{Kind: 9, Data: []byte("later")}, ready}.Encode())
	add("with too much of it", "X", protocol.Frames{{Kind: 9, Data: make([]byte, maxFramingBytes)}, ready}.Encode())
	add("without ready chains", "X", protocol.Frames{{Kind: frameLane, Data: []byte{1}}}.Encode())
	vectors.Require(t, "votes2.json", made)
}

func extensionVectors(t *testing.T) (made []vectors.Vector) {
	add := extensionAdder(t, &made, "vote extension", protocol.V1)
	ready := []sequence.ChainID{901, 902}
	add("no chain is ready", "", Extension{}.Encode(protocol.V1))
	add("asks for the lane", "", Extension{Ready: ready, Wanted: true}.Encode(protocol.V1))
	add("with shares", "", Extension{Ready: ready, Lane: vectors.First(t, "lane.json", "LaneVote").Encoding}.Encode(protocol.V1))
	add("chain twice", "R", hexutil.MustDecode("0xc20101"))
	add("empty", "E", nil)
	return made
}

func gossipVectors(t *testing.T, g *operators.Genesis) (made []vectors.Vector) {
	const node = "0123456789abcdef0123456789abcdef01234567"
	add := func(name string, kind gossip.Kind, content []byte, derived vectors.Values) {
		made = append(made, vectors.Vector{
			Type: "gossip", Name: name, Encoding: append([]byte{byte(kind)}, content...), Derived: derived,
			Given: vectors.Values{"set": g.ID().Bytes(), "node": []byte(node)},
		})
	}
	sign := func(name string, digest []byte) ([]byte, vectors.Values) {
		key := crypto.ToECDSAUnsafe(crypto.Keccak256([]byte(name)))
		signature, err := crypto.Sign(digest, key)
		require.NoError(t, err)
		return signature, vectors.Values{"signer": crypto.PubkeyToAddress(key.PublicKey).Bytes()}
	}
	bundle := vectors.First(t, "bundles.json", "Bundle")
	add("bundle", gossip.Bundle, bundle.Encoding, bundle.Derived)
	change := vectors.First(t, "set.json", "SignedChange")
	add("approval", gossip.Change, change.Encoding, change.Derived)
	signature, signer := sign("alice", gossip.GreetingDigest(g.ID(), node).Bytes())
	add("greeting", gossip.Greeting, signature, signer)
	signature, signer = sign("sender", accounts.TextHash(bundle.Derived["cancelText"]))
	add("cancellation", gossip.Cancel, slices.Concat(bundle.Derived["hash"], signature), signer)
	envelope := vectors.First(t, "lane.json", "Envelope")
	add("envelope", gossip.Envelope, envelope.Encoding, envelope.Derived)
	return made
}

// The commits have no votes: those are CometBFT's to specify.
func agreementVectors(t *testing.T, g *operators.Genesis) []vectors.Vector {
	var (
		votes  [][]byte
		signed *operators.SignedSubblock
		err    error
	)
	s := Genesis(g)
	for _, v := range vectors.Load(t, "signatures.json")[:2] {
		signed, err = operators.DecodeSignedSubblock(v.Encoding, operators.DefaultLimits)
		require.NoError(t, err)
		after, _, err := s.Advance(&Block{Signed: signed, Creator: Proposer(s.Now)}, Rules{})
		require.NoError(t, err)
		p := Proof{Header: &types.Header{ChainID: g.Set, Height: int64(signed.Height), AppHash: s.Hash[:]}, Signature: signed.Signature}
		proven, err := p.appendTo(nil)
		require.NoError(t, err)
		votes = append(votes, proven)
		s = after
	}
	data, err := s.Encode(votes)
	require.NoError(t, err)
	return []vectors.Vector{{
		Type: "Agreement", Name: "two heights, without their votes", Encoding: data,
		Given: vectors.Values{"subblock": signed.Hash().Bytes()}, Derived: vectors.Values{"appHash": s.Hash[:]},
	}}
}
