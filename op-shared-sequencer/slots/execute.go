package slots

import (
	"context"
	"fmt"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/stretch"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// execute runs the steps of a subblock, and checks the messages that they execute. It
// returns the results of each step's transactions.
//
// Steps of one chain run in their order, those of different chains in parallel. That has the
// result of the global order, because no execution depends on another chain: a
// transaction that executes a message only declares it, in its access list, and the
// CrossL2Inbox looks at nothing else (predeploys.md, "validateMessage"). What depends on the
// order over all chains is whether the messages are valid: that is checked afterwards, in
// that order.
func (r *running) execute(ctx context.Context, sl *Slot, sub *sequence.Subblock) ([][]engine.TxResult, error) {
	review, err := r.review(ctx, sl, sub, sl.contentsBefore(sub))
	if err != nil {
		return nil, err
	}
	results, txs, err := sl.runSteps(ctx, sub, review)
	if err != nil {
		return nil, err
	}
	for w := range sequence.Works(sub.Steps) {
		if err := builder.CheckMessages(sl.logs, w.Steps, txs[w.First:]); err != nil {
			return nil, err
		}
		if w.Kind == sequence.BundleStep {
			sl.record(slices.Concat(results[w.First : w.First+len(w.Steps)]...))
		}
	}
	return results, review.After(results)
}

// contentsBefore returns a function for what the blocks have before another leader's steps.
func (sl *Slot) contentsBefore(sub *sequence.Subblock) func() *sequence.Contents {
	return func() *sequence.Contents { return sl.contents(&sequence.Subblock{Openings: sub.Openings}) }
}

// review begins to check steps by the rules of their kinds. contents returns what the blocks have before them.
func (r *running) review(ctx context.Context, sl *Slot, sub *sequence.Subblock, contents func() *sequence.Contents) (*builder.Review, error) {
	if err := sl.mayRun(sub); err != nil {
		return nil, err
	}
	v := &builder.Review{
		Slot: sl.Time, Steps: sub.Steps, Blocks: map[sequence.ChainID]*builder.Block{}, Contents: contents,
		Surviving: r.surviving(sl), Bundle: r.bundles.Get, Refunds: sl.rules.Refunds, Followers: sl.rules.Followers,
		Version: sl.rules.Version,
	}
	for _, b := range r.openBlocks(sl) {
		v.Blocks[b.Chain] = b
	}
	return v, v.Admit(ctx)
}

// mayRun says whether the blocks take the steps.
func (sl *Slot) mayRun(sub *sequence.Subblock) error {
	for i, st := range sub.Steps {
		b := sl.block(st.Chain)
		if b == nil {
			return fmt.Errorf("%w: step %d is on chain %s, which has no block in the slot", ErrOutOfPlace, i, st.Chain)
		}
		if b.err != nil {
			return fmt.Errorf("%w: chain %s: %w", ErrNotReady, st.Chain, b.err)
		}
		if b.opening.NoTxPool {
			return fmt.Errorf("%w: step %d is on chain %s, whose block takes no user transactions", ErrAttributes, i, st.Chain)
		}
	}
	return nil
}

// runSteps runs the steps in the sessions.
func (sl *Slot) runSteps(ctx context.Context, sub *sequence.Subblock, review *builder.Review) ([][]engine.TxResult, [][]executor.Tx, error) {
	results, txs := make([][]engine.TxResult, len(sub.Steps)), make([][]executor.Tx, len(sub.Steps))
	var touched []*block
	for _, b := range sl.blocks {
		if hasSteps(sub, b.ID) {
			touched = append(touched, b)
		}
	}
	err := each(touched, func(b *block) error {
		return sl.timed(StageVerify, b, sub.Index, func() error {
			for _, s := range stretch.Split(sub.Steps, b.ID, 0) {
				left, err := sl.runStretch(ctx, b, &s, review)
				if err != nil {
					return err
				}
				for _, i := range s.Steps {
					count := len(sub.Steps[i].Transactions)
					results[i] = left[:count:count]
					left = left[count:]
					if txs[i], err = builder.Checked(results[i]); err != nil {
						return &builder.ChainError{Chain: b.ID, Err: err}
					}
					sl.logs.Prepare(b.ID, txs[i])
				}
			}
			return nil
		})
	})
	return results, txs, err
}
