package preflight

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// l1Slot is the block time of Ethereum, in seconds.
	l1Slot = 12
	// finality is how old a chain's finalized block commonly is at most. The verifier's index may end there.
	finality = time.Hour
	// manyBlocks take op-node more than a few seconds to read.
	manyBlocks = 10_000
)

// history asks a client that is known to answer for the oldest receipts that op-node will read: those of the expiry
// window, and of the sequencing window before it, in which L1 can replace blocks. If op-node has read them up to a
// time, it needs only later ones.
func (c *checker) history(ctx context.Context, n *opnodeconfig.Config, at config.Engine, read time.Time) {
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
	if !read.IsZero() {
		oldest = max(oldest, uint64(read.Add(-finality).Unix()))
	}
	number := r.Genesis.L2.Number + max(1, (oldest-min(oldest, r.Genesis.L2Time))/r.BlockTime) // genesis has no receipts
	if number > head.Number {
		return
	}
	block, err := e.Block(ctx, number)
	if err == nil {
		_, err = e.Receipts(ctx, block.Hash)
	}
	mayLag := read.IsZero() || c.standby != nil // a replica does not keep its index up to date
	switch {
	case errors.Is(err, engine.ErrPruned) && active:
		c.wrong("chain %s: op-node cannot read its messages from block %d on: %s: run op-node read-messages --from with a node that has not", r.L2ChainID, number, err)
	case err != nil:
		// Before Lagoon there are no messages yet, and another error may pass.
		c.add(Finding{Warning: !active || !errors.Is(err, engine.ErrNotFound)}, "chain %s: op-node cannot read its messages from block %d on: %s", r.L2ChainID, number, err)
	case active && mayLag && head.Number-number > manyBlocks:
		c.hindersSet("chain %s: op-node has the messages of %d blocks to read, and refuses them meanwhile: run op-node read-messages before the old sequencer stops",
			r.L2ChainID, head.Number-number)
	}
}

// lastRead returns when both indexes of a chain's messages, the sequencer's and the verifier's, were last written.
// It is zero if one is missing. The databases stay closed, since opening them writes.
func (c *checker) lastRead(cfg *config.Config, id sequence.ChainID) (read time.Time) {
	dirs := []string{c.dataDir}
	if c.layout != nil {
		dirs[0] = c.layout.Of(uint64(id)).Dir
	}
	if _, ok := cfg.SharedSequencer.ExternalLevel(); ok || slices.Contains(cfg.SharedSequencer.Chains, id) {
		dirs = append(dirs, filepath.Join(cfg.SharedSequencer.DataDir, "messages"))
	}
	for i, dir := range dirs {
		var newest time.Time
		entries, _ := os.ReadDir(filepath.Join(dir, "chain-"+id.String()))
		for _, e := range entries {
			if info, err := e.Info(); err == nil && info.ModTime().After(newest) {
				newest = info.ModTime()
			}
		}
		if i == 0 || newest.Before(read) {
			read = newest
		}
	}
	return read
}
