package slots

import (
	"context"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// begin starts the executor's slot on the blocks' parents.
func (o opening) begin(sl *Slot) {
	parents := make(map[sequence.ChainID]eth.BlockID, len(sl.blocks))
	for _, b := range sl.blocks {
		parents[b.ID] = b.opening.Parent()
	}
	sl.logs = o.executor.Begin(sl.Time, parents)
}

// openSessions opens the blocks' sessions and starts the executor's slot with their forced
// transactions.
func (o opening) openSessions(ctx context.Context, sl *Slot) error {
	o.begin(sl)
	if err := each(sl.blocks, func(b *block) error {
		if b.session != nil { // of a HeadStart
			return nil
		}
		return sl.timed(StageOpen, b, 0, func() error { return b.open(ctx, sl.Time) })
	}); err != nil {
		return fmt.Errorf("opening slot %d: %w", sl.Time, err)
	}
	for _, b := range sl.blocks {
		txs, err := builder.Checked(b.session.Forced())
		if err != nil {
			return &builder.ChainError{Chain: b.ID, Err: err}
		}
		// The CrossL2Inbox refuses messages that deposits execute, so this cannot fail
		// unless engine and executor disagree; nothing could be left out then.
		if err := sl.logs.Apply(b.ID, txs); err != nil {
			return fmt.Errorf("checking the forced transactions of chain %s: %w", b.ID, err)
		}
	}
	opened := dryrun.State{Slot: sl.Time, Blocks: map[sequence.ChainID]dryrun.Block{}, SyncChains: sl.rules.SyncChains}
	for _, b := range sl.blocks { // the engines are where the slot begins
		opened.Blocks[b.ID] = dryrun.Block{Chain: b.Chain, Parent: b.opening.Parent(), Attributes: b.attrs, Share: o.builder.ShareUnder(sl.rules.Ordering)}
	}
	o.dryRuns.Opened(opened)
	return nil
}

func (b *block) open(ctx context.Context, slot sequence.Slot) (err error) {
	if b.attrs == nil {
		b.attrs = b.opening.Attributes(slot)
	}
	open := func(ctx context.Context) (engine.Session, error) {
		return b.Engine.Open(ctx, b.opening.Parent(), b.attrs)
	}
	b.session, err = open(ctx)
	if err == nil && b.onlyFilled {
		b.session = &unmarked{Session: b.session, reopen: open}
	}
	return err
}

// resume brings the sessions of a slot that goes on to what is agreed, and marks where they are. A block whose
// chain cannot be worked on has an error. onCandidate: the sessions have a candidate on top, or are lost.
func (sl *Slot) resume(ctx context.Context, onCandidate bool) {
	_ = each(sl.blocks, func(b *block) error {
		switch {
		case b.err != nil:
			return nil //nolint:nilerr // a block keeps its own error
		case !onCandidate:
			b.err = sl.bring(ctx, b)
		case b.session == nil:
			b.err = errMoved
		}
		if b.err == nil {
			b.point, b.err = b.session.Savepoint(ctx)
		}
		if b.err != nil {
			b.drop()
			if ctx.Err() == nil && chains.IsEngineFailure(b.err) { // a client also ends a session whose call is cancelled
				b.EngineFailed(b.err)
			}
		}
		return nil
	})
}

// bring brings the block's session to what was agreed of the slot: after a restart of
// its engine or its driver, or when this operator had not verified what was agreed.
func (sl *Slot) bring(ctx context.Context, b *block) error {
	if b.session != nil && b.held == sl.Next() {
		return nil
	}
	if b.session == nil {
		if err := b.open(ctx, sl.Time); err != nil {
			return fmt.Errorf("opening its block of slot %d again: %w", sl.Time, err)
		}
		if err := sl.adopt(b, b.session.Forced()); err != nil {
			return err
		}
	}
	if b.held >= sl.Next() {
		return nil
	}
	if err := sl.rerun(ctx, b, sl.agreed[b.held:]); err != nil {
		b.drop()
		return err
	}
	b.held = sl.Next()
	return nil
}

// joinSteps returns a chain's transactions in as few steps as it takes to run them. Only a step's first can have a rebate.
func joinSteps(chain sequence.ChainID, subblocks []*sequence.Subblock) (joined []sequence.Step) {
	for _, sub := range subblocks {
		for _, st := range sub.Steps {
			switch {
			case st.Chain != chain:
			case len(joined) == 0 || st.Rebate() > 0:
				st.Transactions = slices.Clone(st.Transactions)
				joined = append(joined, st)
			default:
				last := &joined[len(joined)-1]
				last.Transactions = append(last.Transactions, st.Transactions...)
			}
		}
	}
	return joined
}

// rerun executes a chain's part of agreed subblocks, without judging it again. That the result is the agreed one is a check of
// this operator's own engine. It makes few calls, since a slow client is the usual reason for it.
func (sl *Slot) rerun(ctx context.Context, b *block, subblocks []*sequence.Subblock) error {
	for _, st := range joinSteps(b.ID, subblocks) {
		res, err := b.execute(ctx, &st)
		if err != nil {
			return err
		}
		if err := sl.adopt(b, res); err != nil {
			return err
		}
		sl.record(res)
		sl.outlay.Note(b.ID, b.session, res)
	}
	sub := subblocks[len(subblocks)-1]
	if seal, ok := sub.Seal(b.ID); ok && !seal.Deferred() {
		return nil // the result is of the sealed block, whose hash is compared
	}
	have, err := b.session.Result(ctx)
	if err != nil {
		return err
	}
	if want := sub.Result(b.ID); have != want {
		return fmt.Errorf("%w: subblock %d of slot %d left %+v, agreed is %+v", errDiverged, sub.Index, sub.Slot, have, want)
	}
	return nil
}

// adopt gives the logs of agreed transactions to the executor. Blocks are brought up in parallel.
func (sl *Slot) adopt(b *block, res []engine.TxResult) error {
	txs, err := builder.Checked(res)
	if err != nil {
		return err
	}
	sl.mu.Lock()
	defer sl.mu.Unlock()
	return sl.logs.Adopt(b.ID, txs)
}

// record notes the results of bundles' transactions, for the bundles' status.
func (sl *Slot) record(res []engine.TxResult) {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	if sl.ran == nil {
		sl.ran = map[common.Hash]bundlepool.Ran{}
	}
	for i := range res {
		sl.ran[res[i].Hash] = bundlepool.Ran{GasUsed: res[i].GasUsed, Status: res[i].Status}
	}
}
