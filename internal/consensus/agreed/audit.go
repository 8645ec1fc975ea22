package agreed

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Height is the finding about one subblock. cometbft.Height explains the fields.
type Height struct {
	Height       uint64
	Leader       common.Address
	Name         string
	Round        int
	Missed       []common.Address
	Voted, Power uint64
	Unproven     string
	Wrong        []error
	Params       protocol.Params
}

// Auditor checks the agreement of slots, in the order of a ledger. If a ledger does not begin with the
// first slot of all, the auditor trusts the set of operators in its first slot.
type Auditor struct {
	genesis *operators.Genesis
	state   *State // after the slots so far; nil before the first
	// proven says that a slot had all proofs. broken says that a later one had not: then nothing
	// connects the following slots with the ones before it.
	proven, broken bool
}

// NewAuditor makes an auditor for a set. Without a genesis it accepts any set.
func NewAuditor(g *operators.Genesis) *Auditor { return &Auditor{genesis: g} }

// Why a height is not proven.
const (
	noProof  = "an earlier version wrote its votes without their proof"
	noBefore = "the ledger lacks proofs of what is before it"
)

// Slot checks the agreement of a slot's subblocks. It returns an error if it cannot read the agreement.
func (a *Auditor) Slot(subs []*sequence.Subblock, agreement []byte) ([]Height, error) {
	after, votes, err := Decode(agreement)
	if err != nil {
		return nil, err
	}
	if len(votes) != len(subs) || uint64(len(subs)) > after.Height {
		return nil, fmt.Errorf("the agreement of height %d has the votes of %d heights, the slot has %d subblocks", after.Height, len(votes), len(subs))
	}
	first := after.Height - uint64(len(subs)) + 1
	heights := make([]Height, len(subs))
	before := a.before(first)
	if before != nil && first <= before.Height {
		heights[0].Wrong = append(heights[0].Wrong, fmt.Errorf("height %d was agreed on already", first))
		before = nil
	}
	gap := before != nil && first != before.Height+1
	if gap {
		before = before.skip(first)
	}
	proofs := make([]*Proof, len(subs))
	for i, sub := range subs {
		h := &heights[i]
		h.Height = first + uint64(i)
		commit, p, err := ParseVotes(votes[i])
		if err != nil {
			return nil, fmt.Errorf("height %d: %w", h.Height, err)
		}
		h.Round, proofs[i] = int(commit.Round), p
		at := before
		if at == nil && i == len(subs)-1 { // the agreement itself names the voters of its last height
			at = after.beforeLast()
			h.Unproven = noBefore
		}
		if before, err = h.check(at, a.genesis, sub, commit, p); err != nil {
			return nil, fmt.Errorf("height %d: %w", h.Height, err)
		}
		if gap && before != nil {
			before.Hash = common.Hash{} // it depends on the missing heights
		}
	}
	end := &heights[len(heights)-1]
	if a.genesis != nil && after.Set.ID() != a.genesis.ID() {
		end.Wrong = append(end.Wrong, fmt.Errorf("it is of set %s, expected %s", after.Set.ID(), a.genesis.ID()))
	}
	if before != nil && a.known(first) {
		end.Wrong = append(end.Wrong, before.differs(after)...)
	}
	end.Wrong = append(end.Wrong, after.contradicts(proofs[len(proofs)-1], subs[len(subs)-1])...)
	params := a.params(first, after, proofs[len(proofs)-1])
	for i := range heights {
		heights[i].Params = params
	}
	a.connect(heights, !slices.Contains(proofs, nil))
	a.state = after
	return heights, nil
}

// params returns those under which a slot was built. The state after it has others only if its last height ratifies them.
func (a *Auditor) params(first uint64, after *State, last *Proof) protocol.Params {
	switch {
	case a.known(first):
		return a.before(first).Set.Params()
	case last != nil && last.Ratification == nil:
		return after.Set.Params()
	}
	return protocol.Params{}
}

// before returns the state after the slots so far, nil if it is not known.
func (a *Auditor) before(first uint64) *State {
	if a.state == nil && first == 1 && a.genesis != nil {
		return Genesis(a.genesis)
	}
	return a.state
}

// known says whether the state before a height follows from the slots before.
func (a *Auditor) known(first uint64) bool {
	return a.state != nil && first == a.state.Height+1 || a.state == nil && first == 1 && a.genesis != nil
}

// connect marks a slot's heights as unproven if a slot without all proofs is between them and the
// proven ones.
func (a *Auditor) connect(heights []Height, proven bool) {
	a.broken = a.broken || a.proven && !proven
	a.proven = a.proven || proven
	if !a.broken {
		return
	}
	for i := range heights {
		if heights[i].Unproven == "" {
			heights[i].Unproven = noBefore
		}
	}
}

// contradicts says in what a state in the ledger contradicts the proof of its newest height, nil if
// there is none. The votes are for a header with the voters of the next height. And the next header
// has this height's app hash. So neither can be forged.
func (s *State) contradicts(p *Proof, newest *sequence.Subblock) (wrong []error) {
	if p == nil {
		return nil
	}
	if !bytes.Equal(p.Header.NextValidatorsHash, s.Now.Hash()) {
		wrong = append(wrong, errors.New("the ledger has other voters of the next height than were agreed on"))
	}
	if s.Hash != appHash(newest.Hash(), s.Set) {
		wrong = append(wrong, errors.New("the ledger has an app hash that is not of its subblock and its set of operators"))
	}
	return wrong
}

// beforeLast returns the state before the newest height, as far as it is needed to check the votes for
// that height.
func (s *State) beforeLast() *State {
	return &State{Height: s.Height - 1, Set: s.Set, Last: s.Last, Now: s.Last, Next: s.Now, Turns: map[Voter]Turn{}, leaving: s.leaving}
}

// skip returns the state before a later height. The heights between them are of a slot that was given
// up, and are in no ledger. Their changes are not known.
func (s *State) skip(first uint64) *State {
	n := &State{Height: s.Height, Set: s.Set, Last: s.Last, Now: s.Now, Next: s.Next, Creator: s.Creator, Turns: maps.Clone(s.Turns), leaving: s.leaving}
	for ; n.Height+1 < first; n.Height++ {
		n.Last, n.Now, n.Next = n.Now, n.Next, precomputed(n.Next.CopyIncrementProposerPriority(1))
	}
	return n
}

// check compares a height with the state before it, and returns the state after it. Both are nil if
// they are not known.
func (h *Height) check(s *State, g *operators.Genesis, sub *sequence.Subblock, commit *types.Commit, p *Proof) (*State, error) {
	if s == nil || p == nil {
		h.Unproven = noBefore
		if p == nil {
			h.Unproven = noProof
		}
		return nil, nil
	}
	signed := &operators.SignedSubblock{Height: h.Height, Subblock: sub, Signature: p.Signature, Round: p.Round, Ratification: p.Ratification}
	txs := types.Txs{signed.Encode()}
	for _, raw := range p.Carried {
		txs = append(txs, raw)
	}
	h.checkVotes(s, g, commit, p.Header, txs)
	if sub.Protocol() >= protocol.V3 && !bytes.Equal(p.Header.EvidenceHash, p.Evidence.Hash()) {
		h.wrong("the votes are for a block with other evidence")
	}
	h.checkLeader(s, signed, Voter(p.Header.ProposerAddress), commit.Round)
	after, _, err := s.Advance(&Block{Signed: signed, Creator: Voter(p.Header.ProposerAddress), Carried: p.Carried, Evidence: p.Evidence.ToABCI()}, Rules{})
	return after, err
}

func (h *Height) wrong(format string, args ...any) {
	h.Wrong = append(h.Wrong, fmt.Errorf(format, args...))
}

// checkVotes checks that the votes are for a block with this content, and that a quorum made them.
func (h *Height) checkVotes(s *State, g *operators.Genesis, commit *types.Commit, header *types.Header, txs types.Txs) {
	switch {
	case uint64(header.Height) != h.Height || (g != nil && header.ChainID != g.Set):
		h.wrong("the votes are for height %d of set %s", header.Height, header.ChainID)
	case !bytes.Equal(commit.BlockID.Hash, header.Hash()):
		h.wrong("the votes are for block %s, the header is that of %s", commit.BlockID.Hash, header.Hash())
	case !bytes.Equal(header.DataHash, txs.Hash()):
		h.wrong("the votes are for a block with other content than this subblock with this leader's signature")
	case !bytes.Equal(header.ValidatorsHash, s.Now.Hash()):
		h.wrong("the votes are for a block of other voters than the operators of the set")
	case s.Hash != (common.Hash{}) && !bytes.Equal(header.AppHash, s.Hash[:]):
		h.wrong("the votes are for a block on app hash %s, the height before has %s", header.AppHash, s.Hash)
	default:
		if err := s.Now.VerifyCommit(header.ChainID, commit.BlockID, int64(h.Height), commit); err != nil {
			h.wrong("the votes do not count: %w", err)
		}
	}
	for i, sig := range commit.Signatures {
		if sig.BlockIDFlag == types.BlockIDFlagCommit && i < s.Now.Size() {
			h.Voted += uint64(s.Now.Validators[i].VotingPower)
		}
	}
	h.Power = uint64(s.Now.TotalVotingPower())
}

// checkLeader checks that the proposer signed the subblock, and that it had a turn.
func (h *Height) checkLeader(s *State, signed *operators.SignedSubblock, proposed Voter, round int32) {
	leader, err := signed.Leader(s.Set.ID())
	switch {
	case err != nil:
		h.wrong("leader's signature: %w", err)
	case !s.Leads(proposed, leader):
		h.wrong("the subblock is signed by %s, who did not propose it", leader)
	}
	if signed.Round > uint64(round) {
		h.wrong("the subblock is signed for round %d, and was agreed on in round %d", signed.Round, round)
	}
	if s.Hash != (common.Hash{}) && !s.hadTurn(proposed, round) {
		h.wrong("it was not the turn of %s in any of the %d rounds", leader, round+1)
	}
	h.Leader, h.Name, h.Missed = leader, s.Name(proposed), s.Missed(round)
}

// hadTurn says whether an operator led a round of the next height, up to the given one. A block that
// two thirds saw in an earlier round may be agreed on in a later one.
func (s *State) hadTurn(v Voter, round int32) bool {
	vals := s.Now.Copy()
	for range min(round, maxRounds) + 1 {
		if Proposer(vals) == v {
			return true
		}
		vals.IncrementProposerPriority(1)
	}
	return round > maxRounds
}

// differs says in what the state in a ledger differs from s, which follows from the agreed blocks. It
// does not compare the missed Turns: they depend on votes that are not in the ledger.
func (s *State) differs(written *State) (wrong []error) {
	for _, c := range []struct {
		what string
		same bool
	}{
		{"set of operators", s.Set.Root() == written.Set.Root()},
		{"app hash", s.Hash == written.Hash},
		{"voters", bytes.Equal(s.Now.Hash(), written.Now.Hash()) && bytes.Equal(s.Next.Hash(), written.Next.Hash())},
		{"turns", Proposer(s.Now) == Proposer(written.Now) && Proposer(s.Next) == Proposer(written.Next)},
	} {
		if !c.same {
			wrong = append(wrong, errors.New("the ledger has another "+c.what+" than the agreed blocks make"))
		}
	}
	return wrong
}
