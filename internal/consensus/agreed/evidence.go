package agreed

import (
	"errors"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
)

// CheckEvidence says why a block's evidence is false, by what every node knows: the keys of the voters. chain is the set's name.
// Evidence of other kinds, or against others, counts for nothing: see Convicts.
func (s *State) CheckEvidence(chain string, list types.EvidenceList) error {
	seen := map[string]bool{}
	for _, ev := range list {
		if seen[string(ev.Hash())] {
			return errors.New("one piece is there twice")
		}
		seen[string(ev.Hash())] = true
		twice, ok := ev.(*types.DuplicateVoteEvidence)
		if !ok {
			continue
		}
		_, accused := s.Now.GetByAddress(twice.VoteA.ValidatorAddress)
		if accused == nil {
			continue
		}
		a, b := twice.VoteA, twice.VoteB
		sameStep := a.Height == b.Height && a.Round == b.Round && a.Type == b.Type
		if !sameStep || a.BlockID.Equals(b.BlockID) {
			return fmt.Errorf("the votes of %s do not contradict each other", s.Name(Voter(accused.Address)))
		}
		if err := errors.Join(a.Verify(chain, accused.PubKey), b.Verify(chain, accused.PubKey)); err != nil {
			return fmt.Errorf("the votes of %s: %w", s.Name(Voter(accused.Address)), err)
		}
	}
	return nil
}

// Convicts returns the operator against whom the next block's evidence counts, if it is what CheckEvidence checks.
func (s *State) Convicts(m abci.Misbehavior) (common.Address, bool) {
	if m.Type != abci.MisbehaviorType_DUPLICATE_VOTE || !s.Now.HasAddress(m.Validator.Address) {
		return common.Address{}, false
	}
	return s.Operator(Voter(m.Validator.Address)), true
}
