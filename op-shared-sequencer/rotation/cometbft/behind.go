package cometbft

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft/internal/attest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// pollEvery is how often a node that commits nothing asks which heights its peers keep.
const pollEvery = time.Second

// watchBehind reports that the peers have pruned the next height, for which CometBFT would wait silently.
func (r *Rotation) watchBehind(ctx context.Context) {
	var was bool
	for r.cfg.Clock.SleepCtx(ctx, pollEvery) == nil {
		next := r.Height() + 1
		is := r.app.rounds.idle() >= quorumPatience && pruned(next, r.snapshots.Poll(attest.Question{Kind: askBase}))
		if is && !was {
			r.cfg.Log.Error("This operator is too far behind: "+trouble.BehindAdvice, "needs", next)
		}
		if is != was && r.cfg.OnBehind != nil {
			r.cfg.OnBehind(is)
		}
		was = is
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
