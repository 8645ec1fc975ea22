package builder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum-optimism/optimism/op-core/interop"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxRefills is how often a fill is repeated, each time without a transaction that executed an invalid
// message.
const maxRefills = 3

// fills is the kind sequence.FillStep.
type fills struct{ plain }

// build has all engines add transactions from their pools, in parallel. Relays of earlier slots' messages head the fills.
func (fills) build(ctx context.Context, r *run, _ sequence.Place) error {
	relayed, err := r.relayBeforeFills(ctx)
	if err != nil {
		return err
	}
	start := r.Clock.Now()
	r.order.FillBegan = start
	r.order.Fills = make([]Filled, len(r.list))
	defer func() { r.order.Fill += r.Clock.Since(start) }()
	// One that begins ahead gets no more time: a larger block would take the next slot's time to seal.
	maxTime := max(min(r.Times.Cut.Sub(start), r.Times.Cut.Sub(r.Times.Fill))-r.Times.Rest, r.Times.MinFill)
	all := make([]filled, len(r.list))
	steps := make([]sequence.Step, len(r.list))
	if err := r.each(func(i int, b *Block) error {
		all[i] = filled{Block: b, opts: r.fillOptions(&r.Task, b.Chain)}
		all[i].opts.MaxTime, all[i].opts.MaxBytes = maxTime, r.Budget.FillBytes(b.Chain)
		err := r.fillBlock(ctx, &all[i])
		steps[i] = all[i].step()
		r.order.Fills[i] = Filled{b.Chain, start, r.Clock.Now()}
		return err
	}); err != nil {
		return err
	}
	for i, part := range r.Budget.Share(steps) {
		all[i].part = part
	}
	if err := r.each(func(i int, _ *Block) error { return all[i].trim(ctx) }); err != nil {
		return err
	}
	for i := range all {
		if err := r.addFill(ctx, &all[i], relayed[all[i].Chain]); err != nil {
			return err
		}
		r.served[all[i].Chain] = all[i].complete
	}
	r.openQueue()
	return nil
}

// fillOptions say what a chain's fill may take, and in which order.
func (b *Builder) fillOptions(t *Task, chain sequence.ChainID) engine.FillOptions {
	return engine.FillOptions{Order: b.ordering(t).Fills, Skip: append(b.Bundles.Reserved(chain, t.Slot), t.Skip...), Interop: !b.Failsafe()}
}

// addFill adds a chain's step to the order: its relays, and what applyFill leaves of its pool's transactions.
func (r *run) addFill(ctx context.Context, f *filled, relayed []engine.TxResult) error {
	txs, err := Checked(relayed)
	if err == nil && len(txs) > 0 {
		err = r.Check.Apply(f.Chain, txs)
	}
	if err != nil {
		return &ChainError{f.Chain, err}
	}
	if err := r.applyFill(ctx, f); err != nil {
		return err
	}
	if len(f.txs) > 0 {
		r.Budget.Spend(f.step())
	}
	f.txs = append(relayed, f.txs...)
	if len(f.txs) > 0 {
		r.place([][]engine.TxResult{f.txs}, f.step())
	}
	r.recordSent(f.Chain, f.txs)
	return nil
}

// filled is a block's fill.
type filled struct {
	*Block
	opts  engine.FillOptions
	point engine.Savepoint // before the fill. It ends with the session: a release would cost another call
	txs   []engine.TxResult
	part  budget.Size // of the subblock
	// complete: it has ended before its time did, far from its bytes, and was not shortened.
	complete bool
}

func (f *filled) step() sequence.Step {
	step := sequence.Step{Chain: f.Chain}
	for i := range f.txs {
		step.Transactions = append(step.Transactions, f.txs[i].Raw)
	}
	return step
}

func (f *filled) mark(ctx context.Context) (err error) {
	if f.point, err = f.Session.Savepoint(ctx); err != nil {
		return fmt.Errorf("taking a savepoint: %w", err)
	}
	return nil
}

func (f *filled) undo(ctx context.Context) error {
	if err := f.Session.Rollback(ctx, f.point); err != nil {
		return fmt.Errorf("rolling a fill back: %w", err)
	}
	return nil
}

func (r *run) fillBlock(ctx context.Context, f *filled) error {
	if err := f.mark(ctx); err != nil {
		return err
	}
	began := r.Clock.Now()
	res, _, err := f.Session.Fill(ctx, f.opts)
	var bytes uint64
	for i := range res {
		bytes += uint64(len(res[i].Raw))
	}
	f.complete = err == nil && r.Clock.Since(began) < f.opts.MaxTime && bytes <= f.opts.MaxBytes/2
	if errors.Is(err, engine.ErrPoolBehind) { // a block without plain transactions is better than none
		r.Metrics.PoolBehind(f.Chain)
	} else if err != nil {
		return fmt.Errorf("filling from the pool: %w", err)
	}
	f.txs = slices.DeleteFunc(res, func(tx engine.TxResult) bool { return !tx.Included() })
	return nil
}

// trim shortens the fill to its part. The other transactions stay in the pool.
func (f *filled) trim(ctx context.Context) error {
	return f.shorten(ctx, budget.Prefix(f.step().Transactions, f.part))
}

// shorten leaves the first transactions of the fill.
func (f *filled) shorten(ctx context.Context, keep [][]byte) (err error) {
	if len(keep) == len(f.txs) {
		return nil
	}
	f.complete = false
	if err := f.undo(ctx); err != nil {
		return err
	}
	if err := f.mark(ctx); err != nil {
		return err
	}
	if f.txs, err = f.Session.Execute(ctx, keep, false); err != nil {
		return fmt.Errorf("shortening a fill: %w", err)
	}
	if engine.Failed(f.txs) {
		f.txs = f.txs[:len(f.txs)-1]
	}
	return nil
}

// applyFill checks the messages of a fill. The pool has checked the messages when it
// accepted the transactions. A message may have become invalid since: it has expired, or a reorg took it back.
// Then the whole fill is rolled back and repeated without the transaction. If that happens again, the next
// fill has no transactions that execute messages.
func (r *run) applyFill(ctx context.Context, f *filled) error {
	b := f.Block
	for try := 0; ; try++ {
		if err := r.dropMarked(ctx, f); err != nil {
			return &ChainError{b.Chain, err}
		}
		txs, err := Checked(f.txs)
		if err != nil {
			return &ChainError{b.Chain, err}
		}
		if err = r.Check.Apply(b.Chain, txs); err == nil {
			return nil
		}
		bad, ok := errors.AsType[*executor.MessageError](err)
		if !ok {
			return fmt.Errorf("checking messages of chain %s: %w", b.Chain, err)
		}
		r.Metrics.MessageRefused(PlaceFill, b.Chain, bad.Rule)
		later, postponed := errors.AsType[*executor.Postponed](err)
		if postponed {
			r.Log.Debug("Pool transactions wait for their messages", "chain", b.Chain, "slot", r.Slot, "txs", len(later.Txs), "err", err)
		} else {
			r.Log.Warn("A pool transaction executes an invalid message, it is left out", "chain", b.Chain, "slot", r.Slot, "tx", bad.Tx, "err", err)
		}
		if err := f.undo(ctx); err != nil {
			return &ChainError{b.Chain, err}
		}
		if try == maxRefills {
			f.txs, f.complete = nil, false // the block has no plain transactions
			return nil
		}
		opts := &f.opts
		opts.MaxTime = max(r.Times.Cut.Sub(r.Clock.Now())/2, r.Times.MinFill)
		opts.Interop = opts.Interop && try == 0 && (postponed || bad.Rule != executor.RuleHistory)
		switch {
		case postponed:
			opts.Skip = append(opts.Skip, later.Txs...)
		case bad.Rule == executor.RuleHistory || bad.Rule == executor.RuleOrder || errors.Is(bad, interop.ErrFuture):
			opts.Skip = append(opts.Skip, bad.Tx) // it may become valid
		default:
			opts.Reject = append(opts.Reject, bad.Tx)
		}
		if err := r.fillBlock(ctx, f); err != nil {
			return &ChainError{b.Chain, err}
		}
		if err := f.trim(ctx); err != nil {
			return &ChainError{b.Chain, err}
		}
	}
}

// each runs f on all blocks in parallel. The error names the chain of the first one that failed.
func (r *run) each(f func(i int, b *Block) error) error {
	errs := make([]error, len(r.list))
	var wg sync.WaitGroup
	for i, b := range r.list {
		wg.Go(func() { errs[i] = f(i, b) })
	}
	wg.Wait()
	for i, b := range r.list {
		if errs[i] != nil {
			return &ChainError{b.Chain, errs[i]}
		}
	}
	return nil
}
