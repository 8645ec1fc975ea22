package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// founderPower is so large that the votes still count alike when each operator gets one more.
const founderPower = 10

// found makes the set. With even powers, its operators lead in the order of their indexes, from the second on.
func (s *sim) found() {
	s.genesis = &operators.Genesis{Set: "sim", Time: epoch, Chains: s.ids}
	if s.plan.amendment.after == 0 {
		s.genesis.Params = s.params()
	}
	keys := slices.Clone(consensusKeys()[:len(s.ops)])
	slices.SortFunc(keys, func(a, b operators.ConsensusKey) int {
		x, y := agreed.VoterOf(a), agreed.VoterOf(b)
		return bytes.Compare(x[:], y[:])
	})
	for i := range s.ops {
		key := keys[(i+len(keys)-1)%len(keys)]
		s.voters = append(s.voters, agreed.VoterOf(key))
		s.genesis.Operators = append(s.genesis.Operators, operators.Operator{Name: fmt.Sprint(i), Address: accounts()[i].addr, ConsensusKey: key, Power: s.ops[i].power})
	}
	s.first = agreed.Genesis(s.genesis)
	s.carried = map[common.Hash]*carried{}
}

// power is that of some founders.
func (s *sim) power(ops []*operator) (sum uint64) {
	for _, o := range ops {
		sum += o.power
	}
	return sum
}

// powers are those of the height after a state, by operator.
func (s *sim) powers(state *agreed.State) []int64 {
	out := make([]int64, len(s.ops))
	for _, v := range state.Now.Validators {
		out[slices.Index(s.voters, agreed.Voter(v.Address))] = v.VotingPower
	}
	return out
}

func (s *sim) isQuorum(state *agreed.State, counts func(*operator) bool) bool {
	var sum int64
	for i, power := range s.powers(state) {
		if counts(s.ops[i]) {
			sum += power
		}
	}
	return 3*sum > 2*state.Now.TotalVotingPower()
}

var consensusKeys = sync.OnceValue(func() (keys []operators.ConsensusKey) {
	for i := range byte(firstPlain) {
		keys = append(keys, operators.ConsensusKey(ed25519.GenPrivKeyFromSecret([]byte{i}).PubKey().Bytes()))
	}
	return keys
})

// params are those of the amendment. A registry makes statements commit to work and a time, but takes no approvals that add something.
func (s *sim) params() protocol.Params {
	p := protocol.Default()
	p.Version = cmp.Or(s.plan.amendment.version, p.Version)
	p.Subblocks, p.Refunds, p.Encrypted = uint64(s.plan.amendment.subblocks), protocol.RefundsBackrun, s.plan.lane.on
	if p.Version >= protocol.V3 {
		p = p.WithOrdering(protocol.Ordering{Order: string(s.core.Order), BundleOrder: string(s.core.BundleOrder), BundleShare: s.core.BundleShare})
	}
	if !s.plan.faults.joins && s.plan.lane.change == 0 {
		p.Registry = common.Address{1}
		if p.Version >= protocol.V3 {
			p.RegistryVersion = protocol.RegistryV2
		}
	}
	if p.Version >= protocol.V4 {
		p = p.WithFees(s.plan.lane.fees)
	}
	return p
}

// carried is what a block has besides its subblock. Every leader, also a liar, carries what the plan has for its height.
type carried struct {
	ratification *operators.Ratification
	approvals    [][]byte
}

// block returns a value of the next height as the core reads it, nil if it is garbage. All voters count as having voted.
func (o *operator) block(v *value) *agreed.Block {
	s, state, sub := o.s, o.part.State(), o.decode(v)
	if sub == nil {
		return nil
	}
	if s.carried[v.id] == nil {
		s.carried[v.id] = s.carry(state, sub)
	}
	with := s.carried[v.id]
	b := &agreed.Block{
		Signed: &operators.SignedSubblock{Height: v.height, Subblock: sub, Round: uint64(v.round), Ratification: with.ratification},
		Leader: accounts()[v.leader].addr, Creator: s.voters[v.leader], Carried: with.approvals,
	}
	if state.Last != nil {
		for _, voter := range state.Last.Validators {
			b.Votes.Votes = append(b.Votes.Votes, abci.VoteInfo{Validator: abci.Validator{Address: voter.Address, Power: voter.VotingPower}, BlockIdFlag: cmtproto.BlockIDFlagCommit})
		}
	}
	return b
}

func (s *sim) carry(state *agreed.State, sub *sequence.Subblock) *carried {
	with := new(carried)
	if !sub.Last() {
		return with
	}
	members := state.Set.Operators()
	approve := func(c operators.Change, by operators.Operator) *operators.SignedChange {
		c.Nonce, c.Expiry = state.Height, sub.Slot+1000
		signed, err := operators.SignChange(state.Set.ID(), c, accounts()[slices.Index(addresses(), by.Address)].key)
		if err != nil {
			s.fail("height %d: %v", state.Height+1, err)
		}
		return signed
	}
	if state.Height+1 >= s.plan.amendment.after && !state.Set.Params().Agreed() {
		with.ratification = new(operators.Ratification)
		for _, o := range members {
			signed := approve(operators.Change{Kind: operators.Amend, Amendment: operators.Amendment{Revision: 1, Params: s.params()}}, o)
			with.ratification.Change, with.ratification.Signatures = signed.Change, append(with.ratification.Signatures, signed.Signature)
		}
	}
	quorum := 2*len(members)/3 + 1
	if s.plan.uneven {
		quorum = len(members)
	}
	for i, c := range s.dueChanges(state, sub.Slot) {
		var power uint64
		for j := 0; j < quorum && (i+1)*quorum <= agreed.MaxCarried; j++ {
			by := members[(i+j)%len(members)]
			with.approvals = append(with.approvals, approve(c, by).Encode())
			if power += by.Power; s.plan.uneven && 3*power > 2*s.power(s.ops) {
				break
			}
		}
	}
	return with
}

// dueChanges returns what the plan wants changed at the end of a slot.
func (s *sim) dueChanges(state *agreed.State, slot sequence.Slot) (changes []operators.Change) {
	if c := s.plan.changes; len(c) > 0 && slot >= c[0].slot {
		for _, id := range s.ids {
			switch is, wanted := slices.Contains(state.Set.Chains(), id), slices.Contains(c[0].members, id); {
			case is && !wanted:
				changes = append(changes, operators.Change{Kind: operators.LeaveChain, Chain: id})
			case wanted && !is:
				changes = append(changes, operators.Change{Kind: operators.JoinChain, Chain: id})
			}
		}
	}
	p := s.plan.lane
	for _, o := range state.Set.Operators() {
		switch {
		case p.change == 0 || state.Height+1 < p.change:
		case p.leaves && o.Address == accounts()[len(s.ops)-1].addr:
			changes = append(changes, operators.Change{Kind: operators.RemoveOperator, Operator: operators.Operator{Address: o.Address}})
		case !p.leaves && o.Power == founderPower:
			changes = append(changes, operators.Change{Kind: operators.SetPower, Operator: operators.Operator{Address: o.Address, Power: founderPower + 1}})
		}
	}
	return changes
}

// noGovernance is that of a set whose changes come from the plan.
type noGovernance struct{}

func (noGovernance) Due(*agreed.State) bool                              { return false }
func (noGovernance) CheckEntries(*agreed.State, *operators.Update) error { return nil }
