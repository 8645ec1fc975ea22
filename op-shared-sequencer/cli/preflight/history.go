package preflight

import (
	"context"
	"errors"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// l1Slot is the block time of Ethereum, in seconds.
const l1Slot = 12

// history asks a client that is known to answer for the oldest receipts that op-node will read: those of the expiry
// window, and of the sequencing window before it, in which L1 can replace blocks.
func (c *checker) history(ctx context.Context, n *opnodeconfig.Config, at config.Engine) {
	r := &n.Rollup
	if r.LagoonTime == nil || n.DependencySet == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	e, err := engine.Dial(ctx, c.log, r, at.URL, at.JWT, engine.Options{Standard: true, CallTimeout: c.opts.Timeout})
	if err != nil {
		c.wrong("%s", err)
		return
	}
	defer e.Close()
	head, err := e.Head(ctx)
	if err != nil {
		c.wrong("%s", err)
		return
	}
	oldest := head.Time - min(head.Time, n.DependencySet.MessageExpiryWindow()+r.SeqWindowSize*l1Slot)
	active := *r.LagoonTime <= head.Time
	if active {
		oldest = max(oldest, *r.LagoonTime)
	}
	number := r.Genesis.L2.Number + max(1, (oldest-min(oldest, r.Genesis.L2Time))/r.BlockTime) // genesis has no receipts
	if number > head.Number {
		return
	}
	block, err := e.Block(ctx, number)
	if err == nil {
		_, err = e.Receipts(ctx, block.Hash)
	}
	if err != nil {
		// Before Lagoon there are no messages yet, and another error may pass.
		c.add(Finding{Warning: !active || !errors.Is(err, engine.ErrNotFound)}, "chain %s: op-node cannot read its messages from block %d on: %s", r.L2ChainID, number, err)
	}
}
