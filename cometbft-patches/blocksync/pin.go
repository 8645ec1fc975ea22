package blocksync

import (
	"time"

	"github.com/cometbft/cometbft/types"
)

// pin makes sure that a request which is being popped has a block, and keeps it. The reactor has the real one already;
// if its peer has left since, an empty one stands in. The pool reads only its time, and skips one that is not newer.
func (bpr *bpRequester) pin(lastTime time.Time) {
	bpr.mtx.Lock()
	defer bpr.mtx.Unlock()
	bpr.gotBlockFrom = "pinned" // no peer's ID
	if bpr.block == nil {
		bpr.block = &types.Block{Header: types.Header{Time: lastTime}}
		bpr.pool.numPending.Add(-1)
	}
}
