package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// Votes name a block by its hash and by the header of its parts. Upstream mostly compares the hash alone, and block sync
// derives the parts from the block. Both are sound only if a hash has one set of parts.

// checkParts refuses the complete proposal parts unless they are the only ones that a valid block with this hash can have.
// Earlier releases vote for any, so parts that two thirds have voted for pass.
func (cs *State) checkParts(decoded *types.Block) error {
	err := checkEncoding(decoded, cs.ProposalBlockParts)
	if err == nil {
		err = cs.checkLastCommit(decoded.LastCommit)
	}
	if err != nil && !cs.hasMajority(cs.ProposalBlockParts.Header()) {
		return fmt.Errorf("proposal block %v is not canonical: %w", decoded.Hash(), err)
	}
	return nil
}

// checkEncoding compares parts with those of MakePartSet, without hashing them again.
func checkEncoding(block *types.Block, parts *types.PartSet) error {
	pb, err := block.ToProto()
	if err != nil {
		return err
	}
	rest, err := pb.Marshal()
	if err != nil {
		return err
	}
	for i := range int(parts.Total()) {
		size := min(len(rest), int(types.BlockPartSizeBytes))
		if size == 0 || !bytes.Equal(parts.GetPart(i).Bytes, rest[:size]) {
			return fmt.Errorf("part %d differs from the block's encoding", i)
		}
		rest = rest[size:]
	}
	if len(rest) > 0 {
		return errors.New("its parts are shorter than its encoding")
	}
	return nil
}

// checkLastCommit checks what a block's hash leaves out: the height, round and block ID of its last commit.
func (cs *State) checkLastCommit(c *types.Commit) error {
	if cs.Height > cs.state.InitialHeight {
		return cs.state.LastValidators.VerifyCommitLight(cs.state.ChainID, cs.state.LastBlockID, cs.Height-1, c)
	}
	if c.Height != 0 || c.Round != 0 || !c.BlockID.IsZero() {
		return errors.New("the first block has a last commit")
	}
	return nil
}

// hasMajority says whether two thirds have voted for these parts in some round.
func (cs *State) hasMajority(parts types.PartSetHeader) bool {
	for round := range cs.Round + 1 {
		for _, votes := range []*types.VoteSet{cs.Votes.Prevotes(round), cs.Votes.Precommits(round)} {
			if id, ok := votes.TwoThirdsMajority(); ok && id.PartSetHeader.Equals(parts) {
				return true
			}
		}
	}
	return false
}

// keepCommitted forgets other forms of the committed block, so that its parts are fetched. If this node has refused
// them before the votes came, it takes them now.
func (cs *State) keepCommitted(id types.BlockID) {
	parts := id.PartSetHeader
	if cs.LockedBlock.HashesTo(id.Hash) && !cs.LockedBlockParts.HasHeader(parts) {
		cs.LockedRound = -1
		cs.LockedBlock = nil
		cs.LockedBlockParts = nil
	}
	switch {
	case !cs.ProposalBlockParts.HasHeader(parts):
		cs.ProposalBlock = nil
	case cs.ProposalBlock == nil && cs.ProposalBlockParts.IsComplete():
		block, err := decodeParts(cs.ProposalBlockParts)
		if err != nil {
			cs.Logger.Error("two thirds have committed a malformed block", "height", cs.Height, "err", err)
			return
		}
		cs.ProposalBlock = block
	}
}

func decodeParts(parts *types.PartSet) (*types.Block, error) {
	data, err := io.ReadAll(parts.GetReader())
	if err != nil {
		return nil, err
	}
	var pb cmtproto.Block
	if err := pb.Unmarshal(data); err != nil {
		return nil, err
	}
	return types.BlockFromProto(&pb)
}
