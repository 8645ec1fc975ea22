package slots

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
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
func (sl *Slot) execute(ctx context.Context, sub *sequence.Subblock) ([][]engine.TxResult, error) {
	whole, err := sl.checkBundles(ctx, sub, func() *sequence.Contents { return sl.contents(&sequence.Subblock{Openings: sub.Openings}) })
	if err != nil {
		return nil, err
	}
	results, txs, err := sl.runSteps(ctx, sub)
	if err != nil {
		return nil, err
	}
	for i := range sub.Steps {
		if err := sl.logs.Apply(sub.Steps[i].Chain, txs[i]); err != nil {
			return nil, err
		}
	}
	return results, sl.checkOutcomes(sub.Steps, results, whole)
}

// checkBundles checks what can be said of the steps without running them. It returns which bundles run whole.
func (sl *Slot) checkBundles(ctx context.Context, sub *sequence.Subblock, contents func() *sequence.Contents) (map[common.Hash]bool, error) {
	if err := sl.mayRun(sub); err != nil {
		return nil, err
	}
	whole := map[common.Hash]bool{}
	for run := range sub.Bundles() {
		if _, err := sl.env.Refunds.Policy.Rebate(run[0].Terms); err != nil {
			return nil, fmt.Errorf("%w: bundle %s: %w", ErrRefund, run[0].Bundle, err)
		}
		var err error
		if whole[run[0].Bundle], err = sl.checkWhole(ctx, run); err != nil {
			return nil, err
		}
	}
	return whole, sl.checkFollowed(sub, contents)
}

// checkRebates says whether the bundles have paid for their rebates.
func (sl *Slot) checkRebates(steps []sequence.Step, results [][]engine.TxResult) error {
	for i := range steps {
		if steps[i].Rebate() == 0 {
			continue
		}
		run := sequence.FirstBundle(steps[i:])
		err := refund.Settle(sl.env.Refunds, sequence.BundleOf(run), run, results[i:i+len(run)], func(id sequence.ChainID) *big.Int { return sl.block(id).session.Header().BaseFee })
		if err != nil {
			return fmt.Errorf("%w: bundle %s: %w", ErrRefund, steps[i].Bundle, err)
		}
	}
	return nil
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
func (sl *Slot) runSteps(ctx context.Context, sub *sequence.Subblock) ([][]engine.TxResult, [][]executor.Tx, error) {
	conditions := conditionsOf(sub)
	results, txs := make([][]engine.TxResult, len(sub.Steps)), make([][]executor.Tx, len(sub.Steps))
	var touched []*block
	for _, b := range sl.blocks {
		if slices.ContainsFunc(sub.Steps, func(st sequence.Step) bool { return st.Chain == b.ID }) {
			touched = append(touched, b)
		}
	}
	err := each(touched, func(b *block) error {
		return sl.timed(StageVerify, b, sub.Index, func() (err error) {
			for i := range sub.Steps {
				st := &sub.Steps[i]
				if st.Chain != b.ID {
					continue
				}
				if err := b.checkConditions(ctx, st.Bundle, conditions[i]); err != nil {
					return err
				}
				if results[i], err = b.execute(ctx, st); err != nil {
					return err
				}
				if txs[i], err = builder.Checked(results[i]); err != nil {
					return &builder.ChainError{Chain: b.ID, Err: err}
				}
				sl.logs.Prepare(b.ID, txs[i])
			}
			return nil
		})
	})
	return results, txs, err
}

// checkOutcomes checks what came of the bundles' steps.
func (sl *Slot) checkOutcomes(steps []sequence.Step, results [][]engine.TxResult, whole map[common.Hash]bool) error {
	var logs []relay.Log // of the bundle so far
	for i, st := range steps {
		if i == 0 || steps[i-1].Bundle != st.Bundle {
			logs = nil
		}
		if st.Bundle == (common.Hash{}) {
			continue
		}
		if _, led := sequence.Own(sequence.FirstBundle(steps[i:])); led {
			continue // whatever came of it, and its messages are not the bundle's
		}
		for _, r := range results[i] {
			for _, l := range r.Logs {
				logs = append(logs, relay.Log{Chain: st.Chain, Slot: sl.Time, Log: l})
			}
		}
		if st.Relay {
			more := i+1 < len(steps) && steps[i+1].Bundle == st.Bundle && steps[i+1].Relay && steps[i+1].Chain == st.Chain
			if err := checkRelay(&st, results[i], logs, whole[st.Bundle] && !more); err != nil {
				return err
			}
		}
		for _, r := range results[i] {
			if r.Status != types.ReceiptStatusSuccessful && !st.MayRevert {
				return fmt.Errorf("%w: transaction %s of bundle %s failed on chain %s", ErrBundle, r.Hash, st.Bundle, st.Chain)
			}
		}
		sl.record(results[i])
	}
	return sl.checkRebates(steps, results)
}

// checkConditions checks conditions of a bundle on the block as it is now.
func (b *block) checkConditions(ctx context.Context, bundle common.Hash, conditions []*sequence.Condition) error {
	for _, c := range conditions {
		if err := b.session.Check(ctx, c.Conditional()); errors.Is(err, engine.ErrCondition) {
			return fmt.Errorf("%w: a condition of bundle %s does not hold on chain %s: %w", ErrBundle, bundle, b.ID, err)
		} else if err != nil {
			return &builder.ChainError{Chain: b.ID, Err: err}
		}
	}
	return nil
}
