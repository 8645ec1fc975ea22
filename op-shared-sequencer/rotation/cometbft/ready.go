package cometbft

import (
	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/readiness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// storedExtensions returns the extensions of the votes with which this node saw a block agreed on, in the order of
// its voters; nil if they are not stored.
func storedExtensions(commit *types.ExtendedCommit, vals *types.ValidatorSet) [][]byte {
	if commit == nil || len(commit.ExtendedSignatures) != vals.Size() {
		return nil
	}
	extensions := make([][]byte, vals.Size())
	for i, sig := range commit.ExtendedSignatures {
		if sig.BlockIDFlag == types.BlockIDFlagCommit {
			extensions[i] = sig.Extension
		}
	}
	return extensions
}

// hear takes in the extensions of the votes for the newest block, in the order of its voters. A missing one is empty.
func (a *app) hear(s *state, extensions [][]byte) {
	for i, data := range extensions {
		if e, err := decodeExtension(data, s.version); err == nil {
			from := voter(s.last.Validators[i].Address)
			a.readiness.Heard(from, s.height, e.ready)
			a.cfg.Lane.Heard(s.operator(from), e.wanted, e.lane)
		}
	}
	voters := make([]readiness.Voter[voter], s.now.Size())
	for i, v := range s.now.Validators {
		voters[i] = readiness.Voter[voter]{ID: voter(v.Address), Power: v.VotingPower, Gone: a.gone(s, voter(v.Address))}
	}
	a.ready.Store(new(a.readiness.Quorum(s.height, voters)))
}

// quorumReady returns the chains that a quorum is ready for, by each operator's newest vote.
func (a *app) quorumReady() []sequence.ChainID {
	if r := a.ready.Load(); r != nil {
		return *r
	}
	return nil
}
