package chains

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// Rewind notes that the chain was taken away from what was agreed: by an L1 reorg, an
// invalidation, or blocks that derivation made. Bundles with a block that is gone are
// run again as a whole, or reported as undone. logged is the ledger's head. The caller has a lease.
func (p *Position) Rewind(ctx context.Context, logged eth.BlockID) error {
	kept, err := p.commonBlock(ctx, logged)
	if err != nil {
		return err
	}
	if d := p.env.Dependencies; d != nil {
		d.Replaced(p.ID, kept+1)
	}
	// The pool first, and on disk: after a crash in between, the ledger still has the
	// blocks, and this is done again.
	again, undone := p.env.Bundles.Replaced(p.ID, kept+1)
	if err := p.env.SaveBundles(); err != nil {
		return fmt.Errorf("its bundles cannot be saved: %w", err)
	}
	if err := p.env.Ledger.Rewind(ctx, p.ID, p.Head.ID()); err != nil {
		return fmt.Errorf("its ledger cannot be rewound: %w", err)
	}
	if lost := logged.Number - kept; lost > 0 {
		p.env.Metrics.BlocksTakenBack(p.ID, lost)
		p.env.Log.Warn("Agreed blocks were taken back", "chain", p.ID, "blocks", lost, "agreed", logged, "head", p.Head,
			"bundles_run_again", len(again), "bundles_undone", len(undone))
	}
	return nil
}

// commonBlock is the newest of the agreed blocks that is in the driver's chain. Blocks
// that the ledger no longer holds are far below the safe head and are not replaced.
func (p *Position) commonBlock(ctx context.Context, logged eth.BlockID) (uint64, error) {
	for n := min(logged.Number, p.Head.Number); ; n-- {
		agreed, ok := p.env.Ledger.Ancestor(p.ID, n)
		if !ok || n == 0 {
			return n, nil
		}
		have, err := p.BlockAt(ctx, n)
		if err != nil {
			return 0, fmt.Errorf("its block %d cannot be read: %w", n, err)
		}
		if have.Hash == agreed.Hash {
			return n, nil
		}
	}
}

// awaitDerivation is an error while the chain waits for blocks that its engine lost and that the ledger does not
// hold any more, while what was agreed on top of them is still valid. They were safe when they
// were pruned, so derivation makes them again; building here would replace agreed blocks.
func (p *Position) awaitDerivation(ctx context.Context, logged eth.BlockID) error {
	if _, known := p.env.Ledger.Ancestor(p.ID, p.Head.Number); known {
		return nil
	}
	env, err := p.env.Ledger.Payload(p.ID, logged.Hash)
	switch {
	case errors.Is(err, ledger.ErrNotFound):
		// With a time, the head is an agreed block that is safe: it was pruned, or a snapshot begins with it.
		if _, time, _ := p.env.Ledger.Head(p.ID); time == 0 {
			return nil // a rewind named this head, the block itself was never agreed here
		}
	case err != nil:
		return fmt.Errorf("its agreed block %s cannot be read: %w", logged, err)
	default:
		if valid, err := p.isValid(ctx, env); err != nil || !valid {
			return err
		}
	}
	return p.orLost(ctx, fmt.Errorf("deriving blocks from L1 that its engine and the ledger lack: the head is %s, the agreed head %s", p.Head, logged))
}

// isValid says whether L1 and the deny list still allow an agreed block.
func (p *Position) isValid(ctx context.Context, env *eth.ExecutionPayloadEnvelope) (bool, error) {
	ref, err := derive.PayloadToBlockRef(p.Rollup, env.ExecutionPayload)
	if err != nil {
		return false, fmt.Errorf("reading agreed block %d: %w", env.ExecutionPayload.BlockNumber, err)
	}
	origin, err := p.Driver.L1.AtHeightOf(ctx, ref.L1Origin)
	if err != nil {
		return false, fmt.Errorf("its agreed block %s cannot be checked against L1: %w", ref, err)
	}
	if origin.Hash != ref.L1Origin.Hash {
		return false, nil
	}
	denied, err := p.Driver.isDenied(ref.ID())
	return !denied && err == nil, err
}

// Tidy has the ledger note what of the chain is final, and, if prune is set, drop what it need not keep: blocks
// more than retention below the safe head, which derivation could make again from L1 if the engine lost
// them. A chain that has left the set is tidied too while this operator serves it.
func (c *Chain) Tidy(prune bool, retention uint64) {
	d := c.Driver()
	if d == nil {
		return
	}
	failed := func(err error, what string, block any) {
		if err != nil && c.env.Ctx.Err() == nil {
			c.env.Metrics.LedgerTidyFailed(c.ID)
			c.env.Log.Warn(what, "chain", c.ID, "block", block, "err", err)
		}
	}
	if c.env.Dependencies != nil {
		c.env.Dependencies.Settled(c.ID, d.Safe().Number)
	}
	if final := d.Finalized(); final.Number > 0 {
		failed(c.env.Ledger.Finalize(c.env.Ctx, c.ID, final.ID()), "Ledger could not note a final block", final)
	}
	if safe := d.Safe().Number; prune && safe > retention {
		failed(c.env.Ledger.Prune(c.env.Ctx, c.ID, safe-retention), "Ledger could not be pruned", safe-retention)
	}
}
