package slots

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// checkRelay: transactions of a relay step relay messages and do nothing else, and after
// the last one of a bundle that runs whole none is left that the bundle has sent there.
func checkRelay(st *sequence.Step, results []engine.TxResult, logs []relay.Log, all bool) error {
	for i := range results {
		if !relay.Relays(st.Transactions[i], results[i].Logs) {
			return fmt.Errorf("%w: transaction %s of a relay step of bundle %s on chain %s relays no message", ErrBundle, results[i].Hash, st.Bundle, st.Chain)
		}
	}
	if left := len(relay.Pending(st.Chain, logs)); all && left > 0 {
		return fmt.Errorf("%w: a relay step of bundle %s leaves %d messages to chain %s", ErrBundle, st.Bundle, left, st.Chain)
	}
	return nil
}

// checkFollowed: the transactions that bundles follow are before them, in the same blocks. contents returns what the
// blocks have before the steps.
func (sl *Slot) checkFollowed(sub *sequence.Subblock, contents func() *sequence.Contents) error {
	var before *sequence.Contents // of the blocks; made for the first bundle that needs it
	seen := 0                     // how many steps are in it
	for i := 0; i < len(sub.Steps); {
		run := sequence.FirstBundle(sub.Steps[i:])
		own, led := sequence.Own(run)
		hash := run[0].Terms.Followed()
		if hash != (common.Hash{}) && !sl.env.Followers {
			return fmt.Errorf("%w: bundle %s follows %s by its hash, and this operator takes no such bundles", ErrFollows, run[0].Bundle, hash)
		}
		if hash != (common.Hash{}) && !led {
			if before == nil {
				before = contents()
			}
			before.Run(sub.Steps[seen:i]...)
			seen = i
			if !before.Has(own[0].Chain, hash) {
				return fmt.Errorf("%w: bundle %s follows %s, which is not before it in the block of chain %s", ErrFollows, run[0].Bundle, hash, own[0].Chain)
			}
		}
		i += len(run)
	}
	return nil
}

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

// conditionsOf are the conditions of bundles, by the step before which they are checked:
// the bundle's first on the chain, before which nothing of the bundle has run there. What it follows has.
func conditionsOf(sub *sequence.Subblock) map[int][]*sequence.Condition {
	out := map[int][]*sequence.Condition{}
	var bundle common.Hash
	waiting := map[sequence.ChainID][]*sequence.Condition{}
	for i, st := range sub.Steps {
		if st.Bundle != bundle {
			bundle = st.Bundle
			clear(waiting)
		}
		if st.Terms != nil {
			for n := range st.Terms.Conditions {
				c := &st.Terms.Conditions[n]
				waiting[c.Chain] = append(waiting[c.Chain], c)
			}
		}
		if _, led := sequence.Own(sequence.FirstBundle(sub.Steps[i:])); led {
			continue
		}
		if list := waiting[st.Chain]; list != nil {
			out[i] = list
			delete(waiting, st.Chain)
		}
	}
	return out
}

// checkWhole: the steps of a bundle are the bundle as it was sent, whole and in order, in
// blocks that L1 takes back together; whole says so. A bundle that was executed before, and lost some of its
// blocks, is completed: what is missing in the steps is in valid blocks already, as this operator sees it.
func (sl *Slot) checkWhole(ctx context.Context, steps []sequence.Step) (whole bool, err error) {
	hash, first := steps[0].Bundle, sl.block(steps[0].Chain)
	for _, st := range steps {
		if sl.block(st.Chain).opening.L1Origin != first.opening.L1Origin {
			return false, fmt.Errorf("%w: bundle %s is on blocks with different L1 origins", ErrBundle, hash)
		}
	}
	b := sequence.BundleOf(steps)
	if b.First() > sl.Time {
		return false, fmt.Errorf("%w: the first slot of bundle %s is %d", ErrBundle, hash, b.First())
	}
	if b.Hash() == hash && b.Expiry >= sl.Time {
		return true, nil
	}
	e, ok := sl.env.Bundles.Get(hash)
	if !ok {
		return false, fmt.Errorf("%w: the steps are not bundle %s, or it has expired", ErrBundle, hash)
	}
	kept, err := sl.survivingItems(ctx, hash)
	if err != nil {
		return false, fmt.Errorf("%w: what is still valid of bundle %s cannot be read: %w", ErrNotReady, hash, err)
	}
	if !completes(e.Bundle, b, kept) {
		return false, fmt.Errorf("%w: the steps are not bundle %s, or it has expired, and they do not complete it", ErrBundle, hash)
	}
	return false, nil
}

// completes says whether the items of rest are, in order, all that is not in valid blocks already.
func completes(b, rest *sequence.Bundle, kept []builder.Kept) bool {
	if len(kept) == 0 || rest.Terms != nil {
		return false // then it runs whole, before it expires; the terms were met when it ran first
	}
	items := rest.Items
	for i := range b.Items {
		it := &b.Items[i]
		survives := slices.ContainsFunc(kept, func(k builder.Kept) bool { return k.Item == i })
		here := len(items) > 0 && items[0].Chain == it.Chain && items[0].MayRevert == it.MayRevert && bytes.Equal(items[0].Transaction, it.Transaction)
		switch {
		case here && (it.Relay() || !survives): // a relay step may have relayed a part
			items = items[1:]
		case !survives:
			return false
		}
	}
	return len(items) == 0
}

// survivingItems are the transactions of a bundle that are in valid blocks below the slot, although others of
// its blocks were replaced. An invalidation leaves such halves of a bundle; after an L1 reorg
// the chains go back together, one milliseconds after the other.
func (sl *Slot) survivingItems(ctx context.Context, hash common.Hash) ([]builder.Kept, error) {
	st, err := sl.env.Bundles.Status(hash)
	if err != nil || st.Undone == 0 {
		return nil, err
	}
	e, ok := sl.env.Bundles.Get(hash)
	if !ok {
		return nil, fmt.Errorf("%w %s", bundlepool.ErrUnknownBundle, hash)
	}
	var kept []builder.Kept
	for _, it := range st.Items {
		b := sl.block(it.Chain)
		if b == nil || it.BlockNumber > b.Head.Number {
			continue // above what is built on, although the engine may go on to name it
		}
		block, err := b.BlockAt(ctx, it.BlockNumber)
		if err != nil {
			return nil, fmt.Errorf("block %d of chain %s: %w", it.BlockNumber, it.Chain, err)
		}
		receipts, err := b.Engine.Receipts(ctx, block.Hash)
		if err != nil {
			return nil, fmt.Errorf("receipts of block %s of chain %s: %w", block.ID(), it.Chain, err)
		}
		for _, r := range receipts {
			if r.TxHash == it.TxHash && (r.Status == types.ReceiptStatusSuccessful || e.Bundle.Items[it.Item].MayRevert) {
				it.Logs, it.Status = r.Logs, r.Status
				kept = append(kept, builder.Kept{ItemResult: it, Slot: sequence.Slot(block.Time)})
			}
		}
	}
	return kept, nil
}
