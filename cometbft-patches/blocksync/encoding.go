package blocksync

import (
	"bytes"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
)

// leavesToConsensus ends block sync at a block that was committed in another encoding than the canonical one, as earlier
// releases allow. Block sync sends blocks decoded, so it can never get the parts that the votes name. Consensus sends
// them as they are stored.
func (r *Reactor) leavesToConsensus(state sm.State, block *types.Block, id types.BlockID, votes *types.Commit) bool {
	if votes.BlockID.Equals(id) || !bytes.Equal(votes.BlockID.Hash, id.Hash) {
		return false
	}
	// Otherwise it is the peer that has changed the block.
	if state.Validators.VerifyCommit(state.ChainID, votes.BlockID, block.Height, votes) != nil || state.ValidateBlock(block) != nil {
		return false
	}
	r.pool.ended.Store(true)
	return true
}
