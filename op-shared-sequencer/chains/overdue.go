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
	unread     bool   // derivation has not come to most of the used ones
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
	now := c.env.newestOrigin.Load()
	w := window{safe: max(at.localSafe.Number, at.safe.Number), used: distance(at.posted(), now), size: c.Rollup.SeqWindowSize}
	w.unread = at.derivedFrom.Number > 0 && distance(at.localSafe.L1Origin.Number, at.derivedFrom.Number) < w.used/2
	return w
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
	if w.unread {
		return fmt.Errorf("chain %s: %w, or this node cannot read them: its derivation is behind L1, and has no blocks after %d; "+
			"cross-chain bundles with it and its new messages wait until derivation goes on", c.ID, ErrOverdue, w.safe)
	}
	return fmt.Errorf("chain %s: %w: L1 lacks its blocks after %d, and %d of the %d L1 blocks of their sequencing window have passed; "+
		"cross-chain bundles with it and its new messages wait until its batcher posts again", c.ID, ErrOverdue, w.safe, w.used, w.size)
}

// Overdue is AtRisk for the chain's next block.
func (c *Chain) Overdue() error { return c.AtRisk(math.MaxUint64) }
