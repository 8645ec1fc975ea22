package evidence

import "github.com/cometbft/cometbft/types"

// unverifiable says whether this node lacks the header for a duplicate vote, because it has started from a
// later snapshot. Calling such evidence invalid would stop the node when the others commit it. The
// application must not vote for it.
func (evpool *Pool) unverifiable(ev types.Evidence) bool {
	_, duplicate := ev.(*types.DuplicateVoteEvidence)
	return duplicate && ev.Height() < evpool.blockStore.Height() && evpool.blockStore.LoadBlockMeta(ev.Height()) == nil
}
