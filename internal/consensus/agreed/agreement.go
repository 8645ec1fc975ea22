package agreed

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// agreementBody is the RLP form of a slot's agreement.
type agreementBody struct {
	Version uint64
	Height  uint64
	Hash    common.Hash
	Set     []byte
	// Votes are CometBFT's commits of the slot's heights in their order, in protobuf: the last is
	// that of Height. Each is followed by its proof.
	Votes           [][]byte
	Last, Now, Next []byte // protobuf; Last is empty at genesis
	Creator         Voter
	Turns           []turnBody
	Leaving         []leaving
	Protocol        uint64 `rlp:"optional"` // the version of Height, unless it is 1
	Stated          []byte `rlp:"optional"` // the statement of Height, from protocol version 2 on
}

type turnBody struct {
	Voter Voter
	Turn  Turn
}

const agreementVersion = 1

// Encode returns the agreement of the slot that the state's height seals, given the votes of the slot's heights.
func (s *State) Encode(votes [][]byte) ([]byte, error) {
	b := agreementBody{
		Version: agreementVersion, Height: s.Height, Hash: s.Hash, Set: s.Set.Encode(), Votes: votes,
		Creator: s.Creator, Leaving: s.leaving,
	}
	if s.Version > protocol.V1 {
		b.Protocol = s.Version
	}
	var err error
	if b.Stated, err = s.Stated.Encode(); err != nil {
		return nil, fmt.Errorf("encode the statement of height %d: %w", s.Height, err)
	}
	for _, v := range slices.SortedFunc(maps.Keys(s.Turns), func(a, b Voter) int { return bytes.Compare(a[:], b[:]) }) {
		b.Turns = append(b.Turns, turnBody{v, s.Turns[v]})
	}
	for _, f := range []struct {
		vals *types.ValidatorSet
		to   *[]byte
	}{{s.Last, &b.Last}, {s.Now, &b.Now}, {s.Next, &b.Next}} {
		if f.vals == nil {
			continue
		}
		p, err := f.vals.ToProto()
		if err == nil {
			*f.to, err = p.Marshal()
		}
		if err != nil {
			return nil, fmt.Errorf("encode the agreement of height %d: %w", s.Height, err)
		}
	}
	return rlp.EncodeToBytes(&b)
}

// Decode reads what Encode wrote. It does not check the votes.
func Decode(data []byte) (*State, [][]byte, error) {
	fail := func(err error) (*State, [][]byte, error) {
		return nil, nil, fmt.Errorf("the agreement of the newest slot in the ledger cannot be read: %w", err)
	}
	var b agreementBody
	if err := rlp.DecodeBytes(data, &b); err != nil {
		return fail(err)
	}
	if b.Version != agreementVersion || b.Height == 0 {
		return fail(fmt.Errorf("version %d, height %d", b.Version, b.Height))
	}
	set, err := operators.DecodeSet(b.Set)
	if err != nil {
		return fail(err)
	}
	s := &State{Height: b.Height, Version: max(b.Protocol, protocol.V1), Hash: b.Hash, Set: set, Creator: b.Creator, Turns: map[Voter]Turn{}, leaving: b.Leaving}
	if s.Stated, err = certify.Decode(b.Stated); err != nil {
		return fail(err)
	}
	for _, t := range b.Turns {
		s.Turns[t.Voter] = t.Turn
	}
	for _, f := range []struct {
		from []byte
		to   **types.ValidatorSet
	}{{b.Last, &s.Last}, {b.Now, &s.Now}, {b.Next, &s.Next}} {
		if len(f.from) == 0 {
			return fail(errors.New("it has no voters"))
		}
		var p cmtproto.ValidatorSet
		if err := p.Unmarshal(f.from); err != nil {
			return fail(err)
		}
		vals, err := types.ValidatorSetFromProto(&p)
		if err != nil {
			return fail(err)
		}
		*f.to = precomputed(vals)
	}
	return s, b.Votes, nil
}

// Resume returns the state after the newest slot in a ledger, by the slot's agreement. Without one, it returns the state at genesis.
func Resume(g *operators.Genesis, agreement []byte) (*State, error) {
	if agreement == nil {
		return Genesis(g), nil
	}
	s, _, err := Decode(agreement)
	if err != nil {
		return nil, err
	}
	if s.Set.ID() != g.ID() {
		return nil, fmt.Errorf("consensus: the ledger is of set %s, the genesis is of set %s", s.Set.ID(), g.ID())
	}
	return s, nil
}

// EndHeight returns the height that a slot ends with, 0 if no set has agreed on it.
func EndHeight(agreement []byte) uint64 {
	var body agreementBody
	if rlp.DecodeBytes(agreement, &body) != nil {
		return 0
	}
	return body.Height
}

// Recoded is an agreement that was encoded anew, which drops whatever else a peer has put among its votes.
type Recoded struct {
	Whole []byte
	// Shared lacks the rounds and signatures of the votes: each operator has stored those that it got first.
	Shared rlp.RawValue
	Places int // for votes, given or not
}

// Recode encodes an agreement anew.
func Recode(agreement []byte) (r Recoded, err error) {
	var body agreementBody
	if err := rlp.DecodeBytes(agreement, &body); err != nil {
		return r, err
	}
	shared := body
	shared.Votes = make([][]byte, len(body.Votes))
	for i, data := range body.Votes {
		commit, proof, err := ParseVotes(data)
		if err != nil {
			return r, err
		}
		r.Places += len(commit.Signatures)
		if body.Votes[i], err = EncodeVotes(commit, proof); err != nil {
			return r, err
		}
		if shared.Votes[i], err = EncodeVotes(&types.Commit{Height: commit.Height, BlockID: commit.BlockID}, proof); err != nil {
			return r, err
		}
	}
	if r.Whole, err = rlp.EncodeToBytes(&body); err != nil {
		return r, err
	}
	r.Shared, err = rlp.EncodeToBytes(&shared)
	return r, err
}
