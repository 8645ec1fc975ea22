package chain_container

import (
	"context"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// restartInterval is the least time between two starts of a virtual node. One that fails at once, as behind a proxy whose
// engine is down, would otherwise take a core from the other chains.
const restartInterval = 250 * time.Millisecond

func awaitRestart(ctx context.Context, started time.Time) {
	_ = clock.SystemClock.SleepCtx(ctx, restartInterval-time.Since(started)) // the caller checks ctx next
}
