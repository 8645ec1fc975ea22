package slots

import (
	"context"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// contents are the transactions that the slot's blocks have by what is agreed and by other subblocks.
func (sl *Slot) contents(more ...*sequence.Subblock) *sequence.Contents {
	sl.mu.Lock() // a draft is built while the subblock before it is committed
	subs := slices.Concat(sl.agreed, more)
	sl.mu.Unlock()
	c := new(sequence.Contents)
	for _, sub := range subs {
		c.Open(sub.Openings...)
		c.Run(sub.Steps...)
	}
	return c
}

func (r *running) surviving(sl *Slot) func(context.Context, common.Hash) ([]builder.Kept, error) {
	return func(ctx context.Context, hash common.Hash) ([]builder.Kept, error) {
		return r.survivingItems(ctx, sl, hash)
	}
}

// survivingItems are the transactions of a bundle that are in valid blocks below the slot, although others of
// its blocks were replaced. An invalidation leaves such halves of a bundle; after an L1 reorg
// the chains go back together, one milliseconds after the other.
func (r *running) survivingItems(ctx context.Context, sl *Slot, hash common.Hash) ([]builder.Kept, error) {
	st, err := r.bundles.Status(hash)
	if err != nil || st.Undone == 0 {
		return nil, err
	}
	e, ok := r.bundles.Get(hash)
	if !ok {
		return nil, fmt.Errorf("%w %s", bundlepool.ErrUnknownBundle, hash)
	}
	var kept []builder.Kept
	for _, it := range st.Items {
		b := sl.block(it.Chain)
		if b == nil || it.BlockNumber > b.Head.Number {
			continue // above what is built on, although the engine may go on to name it
		}
		if len(st.Marked) > 0 && !slices.Contains(st.Marked, it.Item) && slices.Contains(st.ReplacedOn, it.Chain) {
			continue // a leader may have put it there again alone, to run the marked ones as the rest of a half
		}
		block, err := b.BlockAt(ctx, it.BlockNumber)
		if err != nil {
			return nil, fmt.Errorf("block %d of chain %s: %w", it.BlockNumber, it.Chain, err)
		}
		receipts, err := b.Engine.Receipts(ctx, block.Hash)
		if err != nil {
			return nil, fmt.Errorf("receipts of block %s of chain %s: %w", block.ID(), it.Chain, err)
		}
		for _, got := range receipts {
			if got.TxHash == it.TxHash && (got.Status == types.ReceiptStatusSuccessful || e.Bundle.Items[it.Item].MayRevert) {
				it.Logs, it.Status = got.Logs, got.Status
				kept = append(kept, builder.Kept{ItemResult: it, Slot: sequence.Slot(block.Time)})
			}
		}
	}
	return kept, nil
}
