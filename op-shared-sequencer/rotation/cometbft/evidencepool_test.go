package cometbft

import (
	"testing"
	"time"

	dbm "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/evidence"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"
)

// pausedStores are what a pool of evidence reads. They run meanwhile, once, while the pool verifies evidence.
type pausedStores struct {
	sm.Store
	evidence.BlockStore
	state     sm.State
	meanwhile func()
}

func (s *pausedStores) Load() (sm.State, error) { return s.state, nil }
func (s *pausedStores) Height() int64           { return s.state.LastBlockHeight }

func (s *pausedStores) LoadBlockMeta(int64) *types.BlockMeta {
	return &types.BlockMeta{Header: types.Header{Time: s.state.LastBlockTime}}
}

func (s *pausedStores) LoadValidators(int64) (*types.ValidatorSet, error) {
	meanwhile := s.meanwhile
	s.meanwhile = func() {}
	meanwhile()
	return s.state.Validators, nil
}

// Every peer sends the same evidence, beside the block that has it. A copy that waits after that block would be in all of
// this node's proposals, which the voters refuse.
func TestEvidenceIsOvertaken(t *testing.T) {
	for _, by := range []string{"a block", "another peer"} {
		t.Run(by, func(t *testing.T) {
			offender, at := types.NewMockPV(), time.Unix(1000, 0).UTC()
			stores := &pausedStores{state: sm.State{
				ChainID:         "set",
				LastBlockHeight: 5,
				LastBlockTime:   at,
				Validators:      types.NewValidatorSet([]*types.Validator{offender.ExtractIntoValidator(10)}),
				ConsensusParams: *types.DefaultConsensusParams(),
			}}
			pool, err := evidence.NewPool(dbm.NewMemDB(), stores, stores)
			require.NoError(t, err)
			twice, err := types.NewMockDuplicateVoteEvidenceWithValidator(5, at, offender, "set")
			require.NoError(t, err)
			commit := func() {
				next := stores.state
				next.LastBlockHeight++
				pool.Update(next, types.EvidenceList{twice})
			}

			if by == "a block" {
				stores.meanwhile = commit
				require.NoError(t, pool.AddEvidence(twice))
			} else {
				stores.meanwhile = func() { require.NoError(t, pool.AddEvidence(twice)) }
				require.NoError(t, pool.AddEvidence(twice))
				commit()
			}

			proposed, _ := pool.PendingEvidence(-1)
			require.Empty(t, proposed)
			require.Zero(t, pool.Size())
		})
	}
}
