package chains

import (
	"errors"
	"fmt"
	"math"
)

// ErrOverdue says that a chain's batcher has posted nothing for too much of the sequencing window. If the window expires, the
// chain loses its blocks that are not safe, and with them its part of whatever spans chains.
var ErrOverdue = errors.New("batches are overdue")

// window is how far the sequencing window of a chain's oldest unsafe block has run.
type window struct {
	safe       uint64 // the block before that one
	used, size uint64 // in L1 blocks
}

func (w window) share() float64 { return float64(w.used) / float64(max(w.size, 1)) }

// window is zero while the safe head is not known.
func (c *Chain) window() window {
	d := c.Driver()
	if d == nil {
		return window{}
	}
	at := d.snapshot()
	if !at.confirmed {
		return window{}
	}
	safe := at.localSafe // not the cross-safe head alone: any chain's batcher holds that back for all of them
	if at.safe.Number > safe.Number {
		safe = at.safe
	}
	now := max(c.env.newestOrigin.Load(), safe.L1Origin.Number)
	return window{safe: safe.Number, used: now - safe.L1Origin.Number, size: c.Rollup.SeqWindowSize}
}

// sawOrigin notes the L1 origin of a chain's head. The newest of any chain stands for L1's head, which needs no call to L1.
// A chain's own would not do: it falls back when the window expires.
func (e *Env) sawOrigin(number uint64) {
	for {
		newest := e.newestOrigin.Load()
		if number <= newest || e.newestOrigin.CompareAndSwap(newest, number) {
			return
		}
	}
}

// AtRisk says why nothing on another chain should depend on a block of this one, nil if it may. It is this operator's own view,
// for what it takes and leads with: no vote depends on it. Error: ErrOverdue.
func (c *Chain) AtRisk(block uint64) error {
	if r := c.unfollowed(); r.stuck() && block > r.parent.Number {
		return fmt.Errorf("chain %s: %w: %s", c.ID, ErrOverdue, r.reason())
	}
	if c.maxBatchDelay == 0 {
		return nil
	}
	w := c.window()
	if block <= w.safe || w.share() <= c.maxBatchDelay {
		return nil
	}
	return fmt.Errorf("chain %s: %w: L1 lacks its blocks after %d, and %d of the %d L1 blocks of their sequencing window have passed; "+
		"cross-chain bundles with it and its new messages wait until its batcher posts again", c.ID, ErrOverdue, w.safe, w.used, w.size)
}

// Overdue is AtRisk for the chain's next block.
func (c *Chain) Overdue() error { return c.AtRisk(math.MaxUint64) }
