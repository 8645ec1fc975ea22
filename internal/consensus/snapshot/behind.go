package snapshot

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/snapshot/attest"
)

// pollEvery is how often a node that commits nothing asks which heights its peers keep.
const pollEvery = time.Second

// WatchBehind reports that the peers have pruned the next height, for which CometBFT would wait silently. waits returns that
// height, and whether the node has waited long for it.
func WatchBehind(ctx context.Context, peers *attest.Server, clk clock.Clock, waits func() (uint64, bool), report func(next uint64, behind bool)) {
	var was bool
	for clk.SleepCtx(ctx, pollEvery) == nil {
		next, long := waits()
		if is := long && pruned(next, peers.Poll(attest.Question{Kind: askBase})); is != was {
			report(next, is)
			was = is
		}
	}
}

// pruned says whether most answers to askBase are above a height. So one peer of several can neither cause
// the report nor suppress it.
func pruned(height uint64, answers [][]byte) bool {
	above := 0
	for _, content := range answers {
		var base uint64
		if rlp.DecodeBytes(content, &base) == nil && base > height {
			above++
		}
	}
	return 2*above > len(answers)
}
