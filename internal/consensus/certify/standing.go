package certify

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// maxGone is of how many former operators the work is remembered, so that they can still be paid.
const maxGone = operators.MaxOperators

// Turn is the work in one block: who made it, and the votes for the block before it that it has.
type Turn struct {
	Leader common.Address
	Votes  []client.Signer
}

// WithStanding returns the state with the standing that its height leads to, if the set has a registry. before is the state of the height
// before, and set the one after this height.
//
// A vote earns its power, and the leader earns as much again: it chooses the votes, and must not gain by leaving some out.
func (s *State) WithStanding(before *State, set *operators.Set, turn Turn) *State {
	registry := set.Params().Registry
	if registry == (common.Address{}) {
		return s
	}
	n := *s
	n.Standing = client.Standing{Registry: registry, Entries: hexutil.Uint64(set.Taken())}
	if before != nil && before.Standing.Registry == registry {
		n.Standing.Work, n.Gone = slices.Clone(before.Standing.Work), slices.Clone(before.Gone)
	}
	n.follow(set)
	for _, vote := range turn.Votes {
		n.earn(vote.Address, vote.Power)
		n.earn(turn.Leader, vote.Power)
	}
	n.Statement.Extension = n.Standing.Hash()
	if set.Params().RegistryVersion == protocol.RegistryV2 {
		n.Statement.Extension = stamp.Make(uint64(set.Slot()), n.Statement.Extension)
	}
	return &n
}

// follow gives each operator a row, and drops the rows of those who left first.
func (s *State) follow(set *operators.Set) {
	for _, o := range set.Operators() {
		if at, ok := s.row(o.Address); !ok {
			s.Standing.Work = slices.Insert(s.Standing.Work, at, client.Work{Address: o.Address, Since: s.Statement.Height})
		}
	}
	member := func(a common.Address) bool {
		_, ok := set.Operator(a)
		return ok
	}
	s.Gone = slices.DeleteFunc(s.Gone, member)
	for _, w := range s.Standing.Work {
		if !member(w.Address) && !slices.Contains(s.Gone, w.Address) {
			s.Gone = append(s.Gone, w.Address)
		}
	}
	for ; len(s.Gone) > maxGone; s.Gone = s.Gone[1:] {
		at, _ := s.row(s.Gone[0])
		s.Standing.Work = slices.Delete(s.Standing.Work, at, at+1)
	}
}

// earn counts at most the power that a bond can give. Founders may have more, and points must not overflow.
func (s *State) earn(operator common.Address, power hexutil.Uint64) {
	if at, ok := s.row(operator); ok {
		s.Standing.Work[at].Points += min(power, operators.MaxBondedPower)
	}
}

func (s *State) row(operator common.Address) (int, bool) {
	return slices.BinarySearchFunc(s.Standing.Work, operator, func(w client.Work, a common.Address) int { return w.Address.Cmp(a) })
}
