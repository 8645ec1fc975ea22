package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// transaction runs one transaction of an item and checks the messages it executed.
func (a *attempt) transaction(ctx context.Context, index int, it *sequence.BundleItem, raw []byte) error {
	r, err := a.execute(ctx, index, it, raw)
	if err != nil {
		return err
	}
	txs, err := Checked([]engine.TxResult{r})
	if err != nil {
		return &ChainError{it.Chain, err}
	}
	err = a.Check.Apply(it.Chain, txs)
	if bad, ok := errors.AsType[*executor.MessageError](err); ok {
		if a.Metrics != nil {
			a.Metrics.MessageRefused(PlaceBundle, it.Chain, bad.Rule)
		}
		a.Refusal = err
		return a.failed(index, it.Chain, &r, err.Error(), passing(bad))
	} else if err != nil {
		return fmt.Errorf("checking messages of chain %s: %w", it.Chain, err)
	}
	a.record(index, stepOf(it), r)
	return nil
}

// passing says whether a message may be accepted later.
func passing(bad *executor.MessageError) bool {
	return errors.Is(bad, executor.RuleHistory) || bad.Rule == executor.RuleOverdue || bad.Rule == executor.RuleDoomed
}

// execute runs one transaction of an item.
func (a *attempt) execute(ctx context.Context, index int, it *sequence.BundleItem, raw []byte) (engine.TxResult, error) {
	id := it.Chain
	if err := a.late(index, id, "the bundle did"); err != nil {
		return engine.TxResult{}, err
	}
	r, err := a.billed(ctx, index, a.Blocks[id], raw, it.Relay())
	if err != nil {
		return r, &ChainError{id, fmt.Errorf("executing a transaction of a bundle: %w", err)}
	}
	a.used[index] += r.GasUsed
	if it.Relay() {
		if f := a.cannotTip(id, r.Err); f != nil {
			return r, f
		}
	}
	if r.Err != nil {
		a.Refusal = r.Err
		why := fmt.Sprintf("cannot be included: %v", r.Err)
		if index == leading {
			why = fmt.Sprintf("transaction %s, which it follows, %s", r.Hash, why)
		}
		return r, a.failed(index, id, &r, why, engine.MayFitLater(r.Err))
	}
	if !r.Succeeded() && !it.MayRevert {
		item := a.itemResult(index, stepOf(it), &r)
		a.items = append(a.items, item)
		return r, a.failed(index, id, &r, "reverted: "+item.RevertReason, false)
	}
	return r, nil
}

func (a *attempt) failed(index int, chain sequence.ChainID, r *engine.TxResult, reason string, retry bool) *failure {
	// Its nonce, its fee cap and its cold state are the bundle's own.
	blameless := retry && (r.Err == nil || a.crowded)
	return &failure{bundlepool.Failure{Item: index, Chain: chain, TxHash: r.Hash, Reason: reason, ReturnData: r.ReturnData, Blameless: blameless}, retry}
}

func (a *attempt) itemResult(index int, step sequence.Step, r *engine.TxResult) bundlepool.ItemResult {
	item := bundlepool.ItemResult{
		Item: index, Chain: step.Chain, TxHash: r.Hash, BlockNumber: a.Blocks[step.Chain].Session.Header().Number,
		Status: r.Status, GasUsed: r.GasUsed, Logs: r.Logs, ReturnData: r.ReturnData, Trace: r.Trace,
	}
	if !r.Succeeded() {
		item.RevertReason = whyReverted(r)
		if reason, known := intent.Explain(r.ReturnData); known && step.Sync {
			item.RevertReason = reason
		}
	}
	return item
}

// stepOf is a step of an item, without its transaction.
func stepOf(it *sequence.BundleItem) sequence.Step {
	return sequence.Step{Chain: it.Chain, Relay: it.Relay(), MayRevert: it.MayRevert, Sync: it.Sync}
}

// record adds the step of a transaction that has run.
func (a *attempt) record(index int, step sequence.Step, r engine.TxResult) {
	if index != leading {
		a.add(a.itemResult(index, step, &r), a.Slot)
	}
	step.Transactions = [][]byte{r.Raw}
	a.steps = append(a.steps, step)
	a.results = append(a.results, []engine.TxResult{r})
}

// include runs a transaction, with the rebate if it is the first.
func (a *attempt) include(ctx context.Context, index int, s engine.Session, raw []byte) (engine.TxResult, error) {
	if a.OutOfTime != nil {
		ctx = engine.Hurried(ctx, a.OutOfTime)
	}
	if index == 0 && a.rebate > 0 {
		return s.Refund(ctx, raw, a.rebate, false)
	}
	if !a.Obliged {
		return s.Include(ctx, raw)
	}
	res, err := s.Execute(ctx, [][]byte{raw}, false)
	if err != nil || len(res) != 1 {
		return engine.TxResult{}, cmp.Or(err, fmt.Errorf("the engine gave %d results for one transaction", len(res)))
	}
	return res[0], nil
}

// Checked returns the included transactions in the form that the executor checks.
func Checked(results []engine.TxResult) ([]executor.Tx, error) {
	txs := make([]executor.Tx, 0, len(results))
	for i := range results {
		if !results[i].Included() {
			continue
		}
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(results[i].Raw); err != nil {
			return nil, fmt.Errorf("the engine included transaction %s, which cannot be decoded: %w", results[i].Hash, err)
		}
		txs = append(txs, executor.NewTx(tx, results[i].Logs))
	}
	return txs, nil
}
