package state

import (
	"time"

	"github.com/cometbft/cometbft/types"
)

// proposedTime chooses between the two medians that validateBlock accepts. Nodes with v0.40.0 accept only
// the legacy one, and panic when the others commit a block with the strict one. So the strict median is
// proposed only when a backdated vote has made the legacy one invalid for every version
// (GHSA-xhmq-g59g-c4cv). Honest votes never do that: they are later than the block that they are for.
func (state State) proposedTime(lastCommit *types.Commit, strict time.Time) time.Time {
	legacy, err := MedianTimeLegacy(lastCommit, state.LastValidators)
	if err != nil || !legacy.After(state.LastBlockTime) {
		return strict
	}
	return legacy
}
