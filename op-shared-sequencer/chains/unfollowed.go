package chains

import (
	"context"

	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/event"
)

// Contradicted is the cause of a chain whose client cannot go back to the block from which L1 replaces its blocks.
const Contradicted Cause = "contradicted"

// usualAttempts is how often derivation begins a block if nothing fails: with the batch, and with its deposits only.
const usualAttempts = 2

// replacement is a block that derivation has begun below the head, and has not finished. It belongs to the chain, because a
// failure can end the virtual node, and the next one takes the old head for good until it reaches the batch again.
type replacement struct {
	parent   eth.BlockID
	source   eth.BlockID // the L1 block that it is derived from
	blocks   uint64      // that it replaces
	attempts int
	refused  bool // the client does not even build it with deposits only
}

func (r replacement) stuck() bool { return r.refused || r.attempts > usualAttempts }

func (r replacement) reason() Reason {
	return Because(Contradicted, "L1 contradicts its %d blocks after block %d (L1 block %d), and its execution client does not go back that far: see L1Contradicts in the runbook",
		r.blocks, r.parent.Number, r.source.Number)
}

// after returns what is left of the replacement after an event of the driver.
func (r replacement) after(ev event.Event, head eth.L2BlockRef) replacement {
	switch ev := ev.(type) {
	case opengine.BuildStartEvent:
		parent := ev.Attributes.Parent
		if !ev.Attributes.IsDerived() || parent.Number >= head.Number {
			return r
		}
		if r.parent != parent.ID() {
			r = replacement{parent: parent.ID()}
		}
		r.source = ev.Attributes.DerivedFrom.ID()
		r.blocks = head.Number - parent.Number
		r.attempts++
	case opengine.BuildInvalidEvent:
		if ev.Attributes.Parent.ID() == r.parent && ev.Attributes.Attributes.IsDepositsOnly() {
			r.refused = true
		}
	case opengine.PayloadSuccessEvent, opengine.InvalidPayloadAttributesEvent: // it is built, or its batch is dropped
		return replacement{}
	case opengine.LocalSafeUpdateEvent:
		if ev.Ref.Number > r.parent.Number { // the client has L1's block from elsewhere
			return replacement{}
		}
	case opengine.EngineResetConfirmedEvent:
		if ev.LocalSafe.Number > r.parent.Number { // its data was replaced
			return replacement{}
		}
	}
	return r
}

// trackReplacement runs on the driver's event loop.
func (c *Chain) trackReplacement(ev event.Event, head eth.L2BlockRef) {
	c.mu.Lock()
	before := c.replacing
	now := before.after(ev, head)
	c.replacing = now
	c.mu.Unlock()
	if now.stuck() && !before.stuck() {
		c.env.Log.Error("Chain is stopped, because it cannot follow L1", "chain", c.ID, "why", now.reason())
	}
}

// unfollowed returns the replacement that the client fails at, zero if there is none.
func (c *Chain) unfollowed() replacement {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.replacing.stuck() {
		return replacement{}
	}
	return c.replacing
}

// forgetOrphanedReplacement lets the chain go on if an L1 reorg has removed the batch that stopped it.
func (c *Chain) forgetOrphanedReplacement(ctx context.Context, d *Driver) {
	r := c.unfollowed()
	if !r.stuck() || !d.paused().Ready() || d.L1.Watch.Silent() {
		return
	}
	canonical, err := d.L1.AtHeightOf(ctx, r.source)
	if err != nil || canonical.Hash == r.source.Hash {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.replacing == r {
		c.replacing = replacement{}
	}
}
