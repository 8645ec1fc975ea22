package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxRefills is how often a fill is repeated, each time without a transaction that executed an invalid
// message.
const maxRefills = 3

// fill has all engines add transactions from their pools, in parallel. Relays of earlier slots' messages head the fills.
func (d *draft) fill(ctx context.Context) error {
	if err := d.relay(ctx); err != nil {
		return err
	}
	start := d.Clock.Now()
	d.order.FillBegan = start
	d.order.Fills = make([]Filled, len(d.list))
	defer func() { d.order.Fill += d.Clock.Since(start) }()
	maxTime := d.Times.forFill(start)
	d.foretellHead()
	all := make([]filled, len(d.list))
	steps := make([]sequence.Step, len(d.list))
	if err := d.each(func(i int, b *Block) error {
		all[i] = filled{Block: b, opts: d.fillOptions(&d.Task, b.Chain)}
		all[i].opts.MaxTime, all[i].opts.MaxBytes = maxTime, d.Budget.FillBytes(b.Chain)
		all[i].opts.MaxBytes -= all[i].opts.MaxBytes / 32 // for the RLP heads, which engines do not count
		all[i].opts.Target = d.Times.target(start, maxTime, d.GasRates[b.Chain])
		err := d.fillAndTell(ctx, &all[i])
		steps[i] = all[i].step()
		d.order.Fills[i] = Filled{b.Chain, start, d.Clock.Now()}
		return err
	}); err != nil {
		return err
	}
	parts := d.Budget.Share(steps)
	if err := d.each(func(i int, _ *Block) error {
		all[i].part = parts[i]
		return all[i].shorten(ctx, budget.Prefix(steps[i].Transactions, parts[i]))
	}); err != nil {
		return err
	}
	for i := range all {
		d.order.CutShort = d.order.CutShort || all[i].cutShort
		if err := d.addFill(ctx, &all[i], d.heads[all[i].Chain]); err != nil {
			return err
		}
		d.served[all[i].Chain] = all[i].complete
	}
	d.books = room.Books{}
	return nil
}

// addFill adds a chain's step to the order: its relays, and what applyFill leaves of its pool's transactions.
func (d *draft) addFill(ctx context.Context, f *filled, relayed []engine.TxResult) error {
	if len(relayed) > 0 {
		if err := apply(d.Check, f.Chain, relayed); err != nil {
			return &ChainError{f.Chain, err}
		}
	}
	if err := d.applyFill(ctx, f); err != nil {
		return err
	}
	if len(f.txs) > 0 {
		d.Budget.Spend(f.step())
	}
	f.txs = append(relayed, f.txs...)
	if len(f.txs) > 0 {
		d.place([][]engine.TxResult{f.txs}, f.step())
	}
	d.relays.Sent(f.Chain, f.txs)
	return nil
}

// filled is a block's fill.
type filled struct {
	*Block
	opts  engine.FillOptions
	point *engine.Savepoint // before the fill. It ends with the session: a release would cost another call
	txs   []engine.TxResult
	part  budget.Size // of the subblock
	// cutShort: it was still taking transactions when it reached its time or its target.
	cutShort bool
	// complete: it has ended before those, far from its bytes, and was not shortened.
	complete bool
}

func (f *filled) step() sequence.Step {
	step := sequence.Step{Chain: f.Chain}
	for i := range f.txs {
		step.Transactions = append(step.Transactions, f.txs[i].Raw)
	}
	return step
}

// reset takes back what the fill has, if anything, and takes a new savepoint.
func (f *filled) reset(ctx context.Context) error {
	if f.point != nil {
		if err := f.Session.Rollback(ctx, *f.point); err != nil {
			return fmt.Errorf("rolling a fill back: %w", err)
		}
	}
	point, err := f.Session.Savepoint(ctx)
	f.point, f.txs, f.complete = &point, nil, false
	if err != nil {
		return fmt.Errorf("taking a savepoint: %w", err)
	}
	return nil
}

func (d *draft) fillBlock(ctx context.Context, f *filled) error {
	if err := f.reset(ctx); err != nil {
		return err
	}
	began := d.Clock.Now()
	f.opts.MinRun, f.opts.Patience = d.Times.MinFill, d.patienceOfFill(began)
	res, _, err := f.Session.Fill(ctx, f.opts)
	took, target := d.Clock.Since(began), f.opts.Target
	var bytes, gas uint64
	for i := range res {
		bytes += uint64(len(res[i].Raw))
		gas += res[i].GasUsed
	}
	onTarget := target.Gas > 0 && gas >= target.Gas && took >= target.MinTime
	stopped := onTarget || took >= f.opts.MaxTime
	f.cutShort = stopped && len(res) > 0
	f.complete = err == nil && !stopped && bytes <= f.opts.MaxBytes/2
	if errors.Is(err, engine.ErrPoolBehind) { // a block without plain transactions is better than none
		d.Metrics.PoolBehind(f.Chain)
	} else if err != nil {
		return fmt.Errorf("filling from the pool: %w", err)
	}
	f.txs = slices.DeleteFunc(res, func(tx engine.TxResult) bool { return !tx.Included() })
	return nil
}

// shorten leaves the first transactions of the fill. The others stay in the pool.
func (f *filled) shorten(ctx context.Context, keep [][]byte) (err error) {
	if len(keep) == len(f.txs) {
		return nil
	}
	if err := f.reset(ctx); err != nil {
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
// Then the whole fill is rolled back and repeated without the transaction. If that happens again, or the history refuses
// a message without postponing it, the next fill has no transactions that execute messages.
func (d *draft) applyFill(ctx context.Context, f *filled) error {
	for try := range maxRefills + 1 {
		if err := d.dropBundled(ctx, f); err != nil {
			return &ChainError{f.Chain, err}
		}
		err := apply(d.Check, f.Chain, f.txs)
		bad, ok := errors.AsType[*executor.MessageError](err)
		if !ok {
			return err
		}
		d.Metrics.MessageRefused(PlaceFill, f.Chain, bad.Rule)
		later, postponed := errors.AsType[*executor.Postponed](err)
		if postponed {
			d.Log.Debug("Pool transactions wait for their messages", "chain", f.Chain, "slot", d.Slot, "txs", len(later.Txs), "err", err)
		} else {
			d.Log.Warn("A pool transaction executes an invalid message, it is left out", "chain", f.Chain, "slot", d.Slot, "tx", bad.Tx, "err", err)
		}
		opts := &f.opts
		historyRefuses := bad.Rule == executor.RuleHistory && !postponed
		opts.Interop = opts.Interop && try == 0 && !historyRefuses
		switch {
		case postponed:
			opts.Skip = append(opts.Skip, later.Txs...)
		case bad.Rule == executor.RuleHistory || bad.Rule == executor.RuleOrder || errors.Is(bad, interop.ErrFuture):
			opts.Skip = append(opts.Skip, bad.Tx) // it may become valid
		default:
			opts.Reject = append(opts.Reject, bad.Tx)
		}
		if try == maxRefills { // the block has no plain transactions
			err = f.reset(ctx)
		} else {
			err = d.refill(ctx, f, func([]byte) bool { return false })
		}
		if err != nil {
			return &ChainError{f.Chain, err}
		}
	}
	return nil
}

// refill repeats a fill, and shortens it to its part and to what comes before an unwanted transaction.
func (d *draft) refill(ctx context.Context, f *filled, unwanted func([]byte) bool) error {
	f.opts.MaxTime = max(d.Times.Cut.Sub(d.Clock.Now())/2, d.Times.MinFill)
	f.opts.Target = engine.FillTarget{}
	if err := d.fillBlock(ctx, f); err != nil {
		return err
	}
	keep := budget.Prefix(f.step().Transactions, f.part)
	if i := slices.IndexFunc(keep, unwanted); i >= 0 {
		keep = keep[:i]
	}
	return f.shorten(ctx, keep)
}

// each runs f on all blocks in parallel. The error names the chain of the first one that failed.
func (d *draft) each(f func(i int, b *Block) error) error {
	errs := make([]error, len(d.list))
	var wg sync.WaitGroup
	for i, b := range d.list {
		wg.Go(func() {
			if err := f(i, b); err != nil {
				errs[i] = &ChainError{b.Chain, err}
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// dropBundled takes transactions out of a fill that may run only in their bundles. Our pools refuse marked ones, but not an
// op-geth of an earlier release, which is told to drop them.
func (d *draft) dropBundled(ctx context.Context, f *filled) error {
	marked := func(raw []byte) bool { return d.Version >= protocol.V3 && mark.In(raw) }
	leftOut := len(f.opts.Reject) + len(f.opts.Skip)
	for i := range f.txs {
		switch tx := &f.txs[i]; {
		case marked(tx.Raw):
			f.opts.Reject = append(f.opts.Reject, tx.Hash)
		case d.pool.Withholds(f.Chain, tx.Hash):
			f.opts.Skip = append(f.opts.Skip, tx.Hash)
		}
	}
	if len(f.opts.Reject)+len(f.opts.Skip) == leftOut {
		return nil
	}
	return d.refill(ctx, f, func(raw []byte) bool { // another may have come meanwhile
		return marked(raw) || d.pool.Withholds(f.Chain, crypto.Keccak256Hash(raw))
	})
}
