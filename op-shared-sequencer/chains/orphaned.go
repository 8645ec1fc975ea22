package chains

import (
	"context"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// stillBlocks is for how many block times a head stays before its origin is compared with L1, and between comparisons.
const stillBlocks = 2

// standstill is a head, and when it was first seen or last compared.
type standstill struct {
	head  common.Hash
	since time.Time
}

// resetIfOrphaned resets the driver of a chain that stands still on an L1 origin which L1 has replaced.
//
// Derivation misses a reorg of L1 blocks that it has yet to read, as after a reset. Upstream's sequencer then finds out
// after its next block. A set makes no next block, since nobody votes for one on that origin.
func (c *Chain) resetIfOrphaned(ctx context.Context, d *Driver) {
	head := d.Head()
	shouldAdvance := c.Member.Load() && d.paused().Ready()
	if !shouldAdvance || d.L1.Watch.Silent() || !c.standsStill(head) {
		return
	}
	if at, err := d.L1.At(ctx, head.L1Origin.Number); err == nil && at.Hash != head.L1Origin.Hash && d.Head() == head {
		d.requestReset(fmt.Errorf("L2 head %s has L1 origin %s, which L1 has replaced by %s", head, head.L1Origin, at))
	}
}

// standsStill is true once in every stillBlocks that the head stays.
func (c *Chain) standsStill(head eth.L2BlockRef) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, same := c.env.Clock.Now(), c.still.head == head.Hash
	if same && now.Sub(c.still.since) < stillBlocks*time.Duration(c.Rollup.BlockTime)*time.Second {
		return false
	}
	c.still = standstill{head.Hash, now}
	return same
}
