package cometbft

import (
	"context"
	"fmt"
	"maps"
	"slices"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/rlp"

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

// vote is an operator's power, and the chains that it is ready for by its vote.
type vote struct {
	power int64
	ready []byte // its extension; empty if the operator did not vote for the block
}

// quorumReady returns the chains that operators with more than two thirds of the power are ready for,
// ascending. nil if no vote has them.
func quorumReady(votes []vote) []sequence.ChainID {
	var total int64
	power := map[sequence.ChainID]int64{}
	known := false
	for _, v := range votes {
		total += v.power
		if len(v.ready) == 0 {
			continue
		}
		e, err := decodeExtension(v.ready)
		if err != nil {
			continue // cannot happen: VerifyVoteExtension has checked it
		}
		known = true
		for _, c := range e.ready {
			power[c] += v.power
		}
	}
	if !known {
		return nil
	}
	ready := []sequence.ChainID{}
	for _, c := range slices.Sorted(maps.Keys(power)) {
		if power[c] > total*2/3 { // the total is at most 2^60
			ready = append(ready, c)
		}
	}
	return ready
}

// proposersVotes returns the votes for the last block that a proposer has.
func proposersVotes(commit abci.ExtendedCommitInfo) []vote {
	votes := make([]vote, len(commit.Votes))
	for i, v := range commit.Votes {
		votes[i].power = v.Validator.Power
		if v.BlockIdFlag == cmtproto.BlockIDFlagCommit {
			votes[i].ready = v.VoteExtension
		}
	}
	return votes
}

// storedVotes returns the votes with which this node saw a block agreed on, nil if they are not
// stored.
func storedVotes(commit *types.ExtendedCommit, vals *types.ValidatorSet) []vote {
	if commit == nil || len(commit.ExtendedSignatures) != vals.Size() {
		return nil
	}
	votes := make([]vote, vals.Size())
	for i, sig := range commit.ExtendedSignatures {
		votes[i].power = vals.Validators[i].VotingPower
		if sig.BlockIDFlag == types.BlockIDFlagCommit {
			votes[i].ready = sig.Extension
		}
	}
	return votes
}

// quorumReady returns the chains that a quorum is ready for, by the votes for the newest block.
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
