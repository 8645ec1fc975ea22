package cometbft

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// voter is the address of a consensus key. CometBFT names voters by it. It is not an operator's
// address.
type voter [20]byte

func voterOf(key operators.ConsensusKey) voter { return voter(ed25519.PubKey(key[:]).Address()) }

// state follows from the agreed heights so far, and from nothing else. So it is the same at every
// operator. A state is never changed; advance makes the next one.
type state struct {
	height uint64      // newest height that was agreed on; 0 at genesis
	hash   common.Hash // CometBFT's app hash
	set    *operators.Set
	// version is the protocol version of height. The set has that of the next one.
	version uint64
	// The voters at height, at the next height and at the one after that, with CometBFT's
	// proposer priorities for round 0. When a change of the set comes in force at a height, the
	// voters change two heights later.
	last, now, next *types.ValidatorSet // last is nil at genesis
	creator         voter               // of the block at height
	turns           map[voter]turn      // of the voters in now or next
	leaving         []leaving           // operators that have left the set and may still lead
	// stated has the statement of height, which the precommits of the next one sign. nil if height is of protocol version 1.
	stated *certify.State
}

// leaving is an operator, or its former key, that has left the set and votes up to a height.
type leaving struct {
	Key     operators.ConsensusKey
	Address common.Address
	Until   uint64
}

func genesisState(g *operators.Genesis) *state {
	set := operators.NewSet(g)
	s := &state{set: set, turns: map[voter]turn{}}
	var vals []*types.Validator
	for _, o := range set.Operators() {
		vals = append(vals, types.NewValidator(ed25519.PubKey(o.ConsensusKey[:]), int64(o.Power)))
	}
	s.hash = appHash(common.Hash{}, set)
	s.now = precomputed(types.NewValidatorSet(vals))
	s.next = precomputed(s.now.CopyIncrementProposerPriority(1))
	s.pruneTurns()
	return s
}

// nextVersion returns the protocol version of the height that is being agreed on.
func (s *state) nextVersion() uint64 { return s.set.Params().Version }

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

// outcome is the result of a height.
type outcome struct {
	state   *state
	updates []abci.ValidatorUpdate
	inForce []operators.Change
	refused []error // why parts of the block have no effect
	missed  []voter // who missed a turn at the height before
}

// advance returns the state after the next height. All arguments but the rules come from the agreed
// block: its subblock, what it carries, who made it, and the votes for the block before it.
func (s *state) advance(signed *operators.SignedSubblock, with carried, creator voter, commit abci.CommitInfo, rules Timeouts) (*outcome, error) {
	sub := signed.Subblock
	n := &state{
		height: s.height + 1, version: s.nextVersion(), set: s.set.Clone(), last: s.now, now: s.next, creator: creator,
		turns: maps.Clone(s.turns), leaving: slices.Clone(s.leaving),
	}
	out := &outcome{state: n, refused: with.apply(n.set, n.height, signed)}
	if s.height > 0 {
		out.missed = n.updateTurns(s, commit, rules)
	}
	if sub.Last() {
		out.inForce = n.set.Boundary(sub.Slot)
	}
	n.hash = appHash(signed.Hash(), n.set)

	next := s.next.Copy()
	if len(out.inForce) > 0 {
		out.updates = n.validatorUpdates(s.set)
		if len(out.updates) > 0 {
			vals, err := types.PB2TM.ValidatorUpdates(out.updates)
			if err == nil {
				err = next.UpdateWithChangeSet(vals)
			}
			if err != nil {
				return nil, fmt.Errorf("changes of the operators at height %d: %w", n.height, err)
			}
		}
	}
	next.IncrementProposerPriority(1)
	n.next = precomputed(next)
	n.leaving = slices.DeleteFunc(n.leaving, func(l leaving) bool { return l.Until <= n.height })
	n.pruneTurns()
	return out, nil
}

// validatorUpdates returns the updates that bring CometBFT's voters to the new set, and records who
// leaves.
func (s *state) validatorUpdates(before *operators.Set) []abci.ValidatorUpdate {
	var updates []abci.ValidatorUpdate
	update := func(k operators.ConsensusKey, power uint64) {
		updates = append(updates, abci.UpdateValidator(bytes.Clone(k[:]), int64(power), ed25519.KeyType))
	}
	for _, o := range before.Operators() {
		now, ok := s.set.ByConsensusKey(o.ConsensusKey)
		if !ok {
			update(o.ConsensusKey, 0)
		}
		if !ok || now.Address != o.Address {
			s.leaving = append(s.leaving, leaving{o.ConsensusKey, o.Address, s.height + 1})
		}
	}
	for _, o := range s.set.Operators() {
		if was, ok := before.ByConsensusKey(o.ConsensusKey); !ok || was.Power != o.Power {
			update(o.ConsensusKey, o.Power)
		}
	}
	return updates
}

// leads says whether an operator votes as v.
func (s *state) leads(v voter, operator common.Address) bool {
	if o, ok := s.set.Operator(operator); ok && voterOf(o.ConsensusKey) == v {
		return true
	}
	return slices.ContainsFunc(s.leaving, func(l leaving) bool { return l.Address == operator && voterOf(l.Key) == v })
}

// operator returns who votes as v, zero if nobody does.
func (s *state) operator(v voter) common.Address {
	for _, o := range s.set.Operators() {
		if voterOf(o.ConsensusKey) == v {
			return o.Address
		}
	}
	for _, l := range s.leaving {
		if voterOf(l.Key) == v {
			return l.Address
		}
	}
	return common.Address{}
}

// powerOf returns the power of an operator at the next height, and that of all voters.
func (s *state) powerOf(operator common.Address) (power, total uint64) {
	for _, v := range s.now.Validators {
		if s.leads(voter(v.Address), operator) {
			power += uint64(v.VotingPower)
		}
	}
	return power, uint64(s.now.TotalVotingPower())
}

// voters returns the voters at a height after the newest one, as far as they are known: the set may
// still change before that height.
func (s *state) voters(height uint64) *types.ValidatorSet {
	if height <= s.height+1 {
		return s.now
	}
	if height == s.height+2 {
		return s.next
	}
	return s.next.CopyIncrementProposerPriority(int32(height - s.height - 2))
}

// leader returns who will probably lead a coming height, and in which round: the first leader whose
// turns are not shortened.
func (s *state) leader(height uint64) (voter, int32) {
	vals := s.voters(height)
	first := proposer(vals)
	if !s.turns[first].Short {
		return first, 0
	}
	vals = vals.Copy()
	for round := int32(1); round <= int32(2*vals.Size()); round++ {
		vals.IncrementProposerPriority(1)
		if v := proposer(vals); !s.turns[v].Short {
			return v, round
		}
	}
	return first, 0
}

func proposer(vals *types.ValidatorSet) voter { return voter(vals.GetProposer().Address) }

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
	Creator         voter
	Turns           []turnBody
	Leaving         []leaving
	Protocol        uint64 `rlp:"optional"` // the version of Height, unless it is 1
	Stated          []byte `rlp:"optional"` // the statement of Height, from protocol version 2 on
}

type turnBody struct {
	Voter voter
	Turn  turn
}

const agreementVersion = 1

// Agreement is what the ledger has of the agreement on a slot.
type Agreement struct {
	Height  uint64 // of the slot's last subblock
	AppHash common.Hash
	Set     *operators.Set
	Votes   []*types.Commit // of the slot's heights in their order
}

// DecodeAgreement reads the agreement of a slot. It does not check the votes.
func DecodeAgreement(data []byte) (*Agreement, error) {
	s, votes, err := decodeAgreement(data)
	if err != nil {
		return nil, err
	}
	a := &Agreement{Height: s.height, AppHash: s.hash, Set: s.set}
	for _, v := range votes {
		c, _, err := parseVotes(v)
		if err != nil {
			return nil, fmt.Errorf("agreement of height %d: %w", s.height, err)
		}
		a.Votes = append(a.Votes, c)
	}
	return a, nil
}

func (s *state) encode(votes [][]byte) ([]byte, error) {
	b := agreementBody{
		Version: agreementVersion, Height: s.height, Hash: s.hash, Set: s.set.Encode(), Votes: votes,
		Creator: s.creator, Leaving: s.leaving,
	}
	if s.version > protocol.V1 {
		b.Protocol = s.version
	}
	var err error
	if b.Stated, err = s.stated.Encode(); err != nil {
		return nil, fmt.Errorf("encode the statement of height %d: %w", s.height, err)
	}
	for _, v := range slices.SortedFunc(maps.Keys(s.turns), func(a, b voter) int { return bytes.Compare(a[:], b[:]) }) {
		b.Turns = append(b.Turns, turnBody{v, s.turns[v]})
	}
	for _, f := range []struct {
		vals *types.ValidatorSet
		to   *[]byte
	}{{s.last, &b.Last}, {s.now, &b.Now}, {s.next, &b.Next}} {
		if f.vals == nil {
			continue
		}
		p, err := f.vals.ToProto()
		if err == nil {
			*f.to, err = p.Marshal()
		}
		if err != nil {
			return nil, fmt.Errorf("encode the agreement of height %d: %w", s.height, err)
		}
	}
	return rlp.EncodeToBytes(&b)
}

func decodeAgreement(data []byte) (*state, [][]byte, error) {
	fail := func(err error) (*state, [][]byte, error) {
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
	s := &state{height: b.Height, version: max(b.Protocol, protocol.V1), hash: b.Hash, set: set, creator: b.Creator, turns: map[voter]turn{}, leaving: b.Leaving}
	if s.stated, err = certify.Decode(b.Stated); err != nil {
		return fail(err)
	}
	for _, t := range b.Turns {
		s.turns[t.Voter] = t.Turn
	}
	for _, f := range []struct {
		from []byte
		to   **types.ValidatorSet
	}{{b.Last, &s.last}, {b.Now, &s.now}, {b.Next, &s.next}} {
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

// name returns the name of who votes as v, or its address if it has left the set.
func (s *state) name(v voter) string {
	at := s.operator(v)
	if o, ok := s.set.Operator(at); ok {
		return o.Name
	}
	return at.Hex()
}
