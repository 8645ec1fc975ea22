// Package agreed is the consensus core: the state that follows from the set's blocks, and the rules that take it from one
// height to the next. It does no I/O and reads no clock. Nodes, audits and the simulation all run it.
package agreed

import (
	"slices"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Voter is the address of a consensus key. CometBFT names voters by it. It is not an operator's
// address.
type Voter [20]byte

// VoterOf returns the address of a consensus key.
func VoterOf(key operators.ConsensusKey) Voter { return Voter(ed25519.PubKey(key[:]).Address()) }

// State follows from the agreed heights so far, and from nothing else. So it is the same at every
// operator. A state is never changed; Advance makes the next one.
type State struct {
	Height uint64      // newest height that was agreed on; 0 at genesis
	Hash   common.Hash // CometBFT's app hash
	Set    *operators.Set
	// Version is the protocol version of Height. The set has that of the next one.
	Version uint64
	// The voters at Height, at the next height and at the one after that, with CometBFT's
	// proposer priorities for round 0. When a change of the set comes in force at a height, the
	// voters change two heights later.
	Last, Now, Next *types.ValidatorSet // Last is nil at genesis
	Creator         Voter               // of the block at Height
	Turns           map[Voter]Turn      // of the voters in Now or Next
	// Stated has the statement of Height, which the precommits of the next one sign. nil if Height is of protocol version 1.
	Stated *certify.State

	leaving []leaving // operators that have left the set and may still lead
}

// leaving is an operator, or its former key, that has left the set and votes up to a height.
type leaving struct {
	Key     operators.ConsensusKey
	Address common.Address
	Until   uint64
}

// Genesis returns the state before the first height.
func Genesis(g *operators.Genesis) *State {
	set := operators.NewSet(g)
	s := &State{Set: set, Turns: map[Voter]Turn{}}
	var vals []*types.Validator
	for _, o := range set.Operators() {
		vals = append(vals, types.NewValidator(ed25519.PubKey(o.ConsensusKey[:]), int64(o.Power)))
	}
	s.Hash = appHash(common.Hash{}, set)
	s.Now = precomputed(types.NewValidatorSet(vals))
	s.Next = precomputed(s.Now.CopyIncrementProposerPriority(1))
	s.pruneTurns()
	return s
}

// NextVersion returns the protocol version of the height that is being agreed on.
func (s *State) NextVersion() uint64 { return s.Set.Params().Version }

func appHash(sub common.Hash, set *operators.Set) common.Hash {
	root := set.Root()
	return crypto.Keccak256Hash(sub[:], root[:])
}

// precomputed returns a validator set that several goroutines can read. A validator set computes
// some values when they are first read; here they are read once.
func precomputed(v *types.ValidatorSet) *types.ValidatorSet {
	v.GetProposer()
	v.TotalVotingPower()
	return v
}

// Leads says whether an operator votes as v.
func (s *State) Leads(v Voter, operator common.Address) bool {
	if o, ok := s.Set.Operator(operator); ok && VoterOf(o.ConsensusKey) == v {
		return true
	}
	return slices.ContainsFunc(s.leaving, func(l leaving) bool { return l.Address == operator && VoterOf(l.Key) == v })
}

// Operator returns who votes as v, zero if nobody does.
func (s *State) Operator(v Voter) common.Address {
	for _, o := range s.Set.Operators() {
		if VoterOf(o.ConsensusKey) == v {
			return o.Address
		}
	}
	for _, l := range s.leaving {
		if VoterOf(l.Key) == v {
			return l.Address
		}
	}
	return common.Address{}
}

// PowerOf returns the power of an operator at the next height, and that of all voters.
func (s *State) PowerOf(operator common.Address) (power, total uint64) {
	for _, v := range s.Now.Validators {
		if s.Leads(Voter(v.Address), operator) {
			power += uint64(v.VotingPower)
		}
	}
	return power, uint64(s.Now.TotalVotingPower())
}

// Voters returns the voters at a height after the newest one, as far as they are known: the set may
// still change before that height.
func (s *State) Voters(height uint64) *types.ValidatorSet {
	if height <= s.Height+1 {
		return s.Now
	}
	if height == s.Height+2 {
		return s.Next
	}
	return s.Next.CopyIncrementProposerPriority(int32(height - s.Height - 2))
}

// Leader returns the first leader of a coming height who is not skipped. If all are, it is that of the first round.
func (s *State) Leader(height uint64, skipped func(Voter) bool) Voter {
	vals := s.Voters(height).Copy()
	first := Proposer(vals)
	for range 2 * vals.Size() {
		if v := Proposer(vals); !skipped(v) {
			return v
		}
		vals.IncrementProposerPriority(1)
	}
	return first
}

// LeaderOf returns who leads a round of the next height.
func (s *State) LeaderOf(round int32) Voter {
	if round == 0 {
		return Proposer(s.Now)
	}
	return Proposer(s.Now.CopyIncrementProposerPriority(round))
}

// Proposer returns whose turn it is.
func Proposer(vals *types.ValidatorSet) Voter { return Voter(vals.GetProposer().Address) }

// Name returns the name of who votes as v, or its address if it has left the set.
func (s *State) Name(v Voter) string {
	at := s.Operator(v)
	if o, ok := s.Set.Operator(at); ok {
		return o.Name
	}
	return at.Hex()
}
