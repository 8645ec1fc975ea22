package chains

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// syncHistory brings the chain's message history to its head, in the background: until
// it is there the executor refuses messages of the chain, and everything else goes on.
func (c *Chain) syncHistory(at Position) {
	if !c.syncing.CompareAndSwap(false, true) {
		return
	}
	c.request(func() {
		defer c.syncing.Store(false)
		if err := c.env.History.Sync(c.env.Ctx, c.ID, historySource{&at}); err != nil && c.env.Ctx.Err() == nil {
			c.env.Metrics.HistorySyncFailed(c.ID)
			c.env.Log.Warn("Message history is behind, messages of the chain are refused", "chain", c.ID, "head", at.Head, "err", err)
		}
	})
}

// HoldHistory keeps the reconciler from syncing the chain's history until release is called, if the history
// ends in the given block: its messages are known, and will be added. Else the chain would be found behind as
// soon as it has its next block, and all receipts of that be read from its engine.
func (c *Chain) HoldHistory(parent common.Hash) (release func()) {
	if have, ok := c.env.History.Head(c.ID); !ok || have.Hash != parent || !c.syncing.CompareAndSwap(false, true) {
		return func() {}
	}
	return func() { c.syncing.Store(false) }
}

// forgetDenied takes the blocks of an invalidated run out of the chain's message history,
// so that the other chains do not execute their messages while they are replaced.
func (c *Chain) forgetDenied(ctx context.Context, d *Driver) {
	denied, err := d.Denied()
	hasDenied := err == nil && denied != nil && *denied != 0
	if !hasDenied || d.LocalSafe().Number >= *denied {
		return
	}
	if head, ok := c.env.History.Head(c.ID); !ok || head.Number < *denied {
		return
	}
	last, ok := c.env.Ledger.Ancestor(c.ID, *denied-1)
	if !ok {
		b, err := c.Engine.Block(ctx, *denied-1)
		if err != nil {
			return // its engine is in trouble, which is said elsewhere
		}
		last = b.ID()
	}
	if err := c.env.History.Rewind(c.ID, last); err != nil {
		c.env.Log.Warn("Messages of invalidated blocks could not be forgotten", "chain", c.ID, "from", *denied, "err", err)
	}
}

// historySource gives the executor's history a chain up to the head that is built on.
type historySource struct{ at *Position }

func (h historySource) Head(context.Context) (eth.BlockRef, error) { return h.at.Head.BlockRef(), nil }

func (h historySource) Block(ctx context.Context, number uint64) (eth.BlockRef, error) {
	b, err := h.at.BlockAt(ctx, number)
	return eth.BlockRef{Hash: b.Hash, Number: b.Number, ParentHash: b.ParentHash, Time: b.Time}, err
}

func (h historySource) Receipts(ctx context.Context, hash common.Hash) (types.Receipts, error) {
	return h.at.Engine.Receipts(ctx, hash)
}
