package cometbft

import (
	"context"
	"errors"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/participant"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
)

func (a *app) ExtendVote(context.Context, *abci.RequestExtendVote) (*abci.ResponseExtendVote, error) {
	s := a.current()
	signature, err := a.certificates.Sign(s)
	if err != nil {
		if !errors.Is(err, keys.ErrAway) { // the node reports that once
			a.cfg.Log.Error("This node cannot vote", "height", s.Height+1, "err", err)
		}
		return &abci.ResponseExtendVote{}, nil // the guard signs no such precommit
	}
	e := a.part.Extension()
	e.Signature = signature
	if over := len(e.Encode(s.NextVersion())) - a.keys.MaxExtension(); over > 0 {
		e.Lane = lane.Shorten(e.Lane, len(e.Lane)-over)
	}
	return &abci.ResponseExtendVote{VoteExtension: e.Encode(s.NextVersion())}, nil
}

// voteRules are what the extensions of a height's precommits are checked against.
type voteRules struct {
	state     *agreed.State // before that height; nil if it is not known
	laneBytes int
}

func (a *app) voteRules() voteRules { return voteRules{a.current(), a.cfg.Lane.VoteBytes()} }

// readVote checks a precommit's extension, and keeps its signature of the statement.
func (a *app) readVote(r voteRules, from agreed.Voter, extension []byte) (participant.Vote, error) {
	e, err := agreed.DecodeExtension(extension, r.state.NextVersion())
	if err == nil && len(e.Lane) > r.laneBytes {
		err = fmt.Errorf("%d bytes for encrypted bundles, at most %d now", len(e.Lane), r.laneBytes)
	}
	if err == nil {
		if err = a.certificates.Take(r.state, from, e.Signature); err != nil {
			a.witness.ShowStatement(r.state.Height)
		}
	}
	return participant.Vote{From: from, Extension: e}, err
}

// admitVote says whether a peer's precommit counts.
func (a *app) admitVote(r voteRules, from agreed.Voter, extension []byte) bool {
	_, err := a.readVote(r, from, extension)
	if err != nil {
		a.cfg.Metrics.VoteRefused()
		a.cfg.Log.Warn("Vote with a bad extension is refused", "height", r.state.Height+1, "operator", r.state.Operator(from), "err", err)
	}
	return err == nil
}

func (a *app) VerifyVoteExtension(_ context.Context, req *abci.RequestVerifyVoteExtension) (*abci.ResponseVerifyVoteExtension, error) {
	if !a.admitVote(a.voteRules(), agreed.Voter(req.ValidatorAddress), req.VoteExtension) {
		return &abci.ResponseVerifyVoteExtension{Status: abci.ResponseVerifyVoteExtension_REJECT}, nil
	}
	return &abci.ResponseVerifyVoteExtension{Status: abci.ResponseVerifyVoteExtension_ACCEPT}, nil
}

// AdmitLate is VerifyVoteExtension for a precommit that comes after the commit (cometbft-patches). It would earn pay in this
// operator's next block. A node that has just started cannot check it, and leaves it out.
func (a *app) AdmitLate(v *types.Vote) bool {
	return a.before.state != nil && a.admitVote(a.before, agreed.Voter(v.ValidatorAddress), v.Extension)
}

// storedVotes returns the valid precommits with which this node saw a state's block agreed on. Those of a block sync or a replay
// have not passed VerifyVoteExtension.
func (a *app) storedVotes(s *agreed.State) (votes []participant.Vote) {
	if a.cfg.NoReadiness {
		return nil
	}
	commit := a.stores.Blocks.LoadBlockExtendedCommit(int64(s.Height))
	if commit == nil {
		return nil
	}
	for _, sig := range commit.ExtendedSignatures {
		if sig.BlockIDFlag != types.BlockIDFlagCommit {
			continue
		}
		if v, err := a.readVote(a.before, agreed.Voter(sig.ValidatorAddress), sig.Extension); err == nil {
			votes = append(votes, v)
		}
	}
	return votes
}

// enterRound returns the round in which CometBFT asks for a proposal or about one. It also takes in the votes that came after the
// commit. As in vouched, this goroutine has the lock of CometBFT's state.
func (a *app) enterRound(s *agreed.State) participant.Round {
	cs := a.consensus.Load()
	if cs == nil || uint64(cs.Height) != s.Height+1 {
		return participant.Round{}
	}
	var votes []participant.Vote
	for i := range cs.LastCommit.Size() {
		if v := cs.LastCommit.GetByIndex(int32(i)); v != nil {
			if e, err := agreed.DecodeExtension(v.Extension, s.Version); err == nil {
				votes = append(votes, participant.Vote{From: agreed.Voter(v.ValidatorAddress), Extension: e})
			}
		}
	}
	if s.Last != nil {
		a.part.Hear(votes...)
	}
	return participant.Round{Number: cs.Round, Prevotes: a.prevotes, Empty: func(round int) bool {
		id, ok := cs.Votes.Prevotes(int32(round)).TwoThirdsMajority()
		return ok && id.IsZero()
	}}
}

// prevotes is participant.Round.Prevotes. The caller has the lock of CometBFT's state.
func (a *app) prevotes(round int32) map[lineup.Voter]bool {
	cs := a.consensus.Load()
	if cs == nil || uint64(cs.Height) != a.current().Height+1 {
		return nil
	}
	return forProposal(cs.Votes.Prevotes(round), a.keys.Self)
}

// forProposal says which votes are for the block of a quorum, or else for that of this operator. CometBFT also takes a prevote for
// a made-up hash, with which a liar would escape its strikes.
func forProposal(votes *types.VoteSet, self lineup.Voter) map[lineup.Voter]bool {
	cast := map[lineup.Voter]types.BlockID{}
	for i := range votes.Size() {
		if v := votes.GetByIndex(int32(i)); v != nil {
			cast[lineup.Voter(v.ValidatorAddress)] = v.BlockID
		}
	}
	block, _ := votes.TwoThirdsMajority()
	if block.IsZero() {
		block = cast[self]
	}
	out := map[lineup.Voter]bool{}
	for voter, id := range cast {
		out[voter] = !id.IsZero() && (block.IsZero() || id.Equals(block))
	}
	return out
}
