package cometbft

import (
	"context"
	"fmt"
	"slices"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/readiness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxReadyBytes bounds the encoding: nine bytes for a chain, and the list's head.
const maxReadyBytes = 9*operators.MaxChains + 4

// encodeReady encodes the chains that an operator is ready for, for its votes. Chains above the limit
// are left out.
func encodeReady(chains []sequence.ChainID) []byte {
	chains = slices.Clone(chains)
	slices.Sort(chains)
	chains = slices.Compact(chains)
	enc, err := rlp.EncodeToBytes(chains[:min(len(chains), operators.MaxChains)])
	if err != nil { // numbers have an RLP form
		panic(err)
	}
	return enc
}

// decodeReady decodes the chains of a vote.
func decodeReady(data []byte) ([]sequence.ChainID, error) {
	if len(data) > maxReadyBytes {
		return nil, fmt.Errorf("%d bytes of ready chains, at most %d", len(data), maxReadyBytes)
	}
	var chains []sequence.ChainID
	if err := rlp.DecodeBytes(data, &chains); err != nil {
		return nil, fmt.Errorf("ready chains: %w", err)
	}
	if len(chains) > operators.MaxChains {
		return nil, fmt.Errorf("%d ready chains, at most %d", len(chains), operators.MaxChains)
	}
	for i := 1; i < len(chains); i++ {
		if chains[i-1] >= chains[i] {
			return nil, fmt.Errorf("ready chains are not ascending: %s is before %s", chains[i-1], chains[i])
		}
	}
	return chains, nil
}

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
		if e, err := decodeExtension(data); err == nil {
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

func (a *app) ExtendVote(context.Context, *abci.RequestExtendVote) (*abci.ResponseExtendVote, error) {
	e := extension{ready: a.machine.Ready()}
	e.wanted, e.lane = a.cfg.Lane.Vote()
	return &abci.ResponseExtendVote{VoteExtension: e.encode()}, nil
}

func (a *app) VerifyVoteExtension(_ context.Context, req *abci.RequestVerifyVoteExtension) (*abci.ResponseVerifyVoteExtension, error) {
	e, err := decodeExtension(req.VoteExtension)
	if limit := a.cfg.Lane.VoteBytes(); err == nil && len(e.lane) > limit {
		err = fmt.Errorf("%d bytes for encrypted bundles, at most %d now", len(e.lane), limit)
	}
	if err != nil {
		a.cfg.Metrics.VoteRefused()
		a.log.Warn("Vote with bad readiness is refused", "height", req.Height, "operator", a.current().operator(voter(req.ValidatorAddress)), "err", err)
		return &abci.ResponseVerifyVoteExtension{Status: abci.ResponseVerifyVoteExtension_REJECT}, nil
	}
	return &abci.ResponseVerifyVoteExtension{Status: abci.ResponseVerifyVoteExtension_ACCEPT}, nil
}
