package embedded

import (
	"context"
	"time"
)

// Throttle implements engine.Throttler.
func (d *direct) Throttle(_ context.Context, tx, block uint64, lasts time.Duration) error {
	d.eth.Miner().Throttle(tx, block, lasts)
	return nil
}
