package slots

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/doubt"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Finish makes an agreed slot durable and delivers its blocks to the rollup nodes. c is the slot's last subblock, which
// was committed. A chain that cannot follow now does so later, from the ledger. After an error the rotation commits the
// slot again, so its bundles stay executed.
func (c *Candidate) Finish(ctx context.Context, agreement []byte) error {
	sl := c.slot
	ctx, release := sl.env.leasing().lease(ctx, sl)
	defer release()
	watch := sl.watch(c.Subblock.Index)
	s := sl.env.storage()
	s.complete(ctx, sl)
	s.doubtOverruled(sl)
	if c.ranAt.IsZero() { // it was not run before it was agreed on
		watch.lap(StageVerify, &sl.report.Verify)
	} else {
		watch.restart()
	}
	if err := s.store(ctx, c, agreement); err != nil {
		sl.Discard()
		return err
	}
	c.Announce()
	sl.env.announcing().passResults(sl)
	s.attendance.Stored(sl)
	watch.lap(StageLog, &sl.report.Log)

	// From here on the slot is durable. A chain that fails does not hold back the others:
	// its reconciler gives it its block later.
	d := sl.env.delivery()
	d.spareBacklog(sl)
	releaseHistories := sl.holdHistories()
	d.deliver(sl)
	watch.lap(StageHandOver, &sl.report.HandOver)
	d.index(ctx, sl)
	releaseHistories()
	sl.noteTimeLimits()
	d.showDelivered(sl)
	d.settleBundles(ctx, sl)
	sl.env.announcing().countSubsidy(sl)
	watch.lap(StageIndex, &sl.report.Index)
	c.noteSlot(sl.env.voted().planner)
	return nil
}

// complete brings every chain that can be worked on to the end of the slot, and seals its block.
func (s *storage) complete(ctx context.Context, sl *Slot) {
	_ = each(sl.blocks, func(b *block) error {
		if b.envelope != nil {
			return nil
		}
		if b.err == nil {
			b.err = sl.finishBlock(ctx, b)
		}
		if b.err == nil {
			return nil
		}
		s.log.Warn("Chain cannot follow what was agreed now, it does so later", "chain", b.ID, "slot", sl.Time, "why", b.err)
		s.metrics.BlockDelayed(b.ID, DelayRun)
		if chains.IsEngineFailure(b.err) {
			b.EngineFailed(b.err)
		}
		b.drop()
		return nil
	})
}

// doubtOverruled has leaders put off the transactions of blocks that their clients have decided. Those that a client has
// not taken are still in the pools, and would cost the next block its transactions too.
func (s *storage) doubtOverruled(sl *Slot) {
	for _, b := range sl.blocks {
		if b.envelope == nil || !b.overruled {
			continue
		}
		for _, sub := range sl.agreed {
			s.doubts.Differs(b.ID, sub)
		}
	}
}

// finishBlock runs what is agreed of the block and seals it.
func (sl *Slot) finishBlock(ctx context.Context, b *block) error {
	ctx = engine.Agreed(ctx)
	if err := sl.bring(ctx, b); err != nil {
		return err
	}
	if err := b.seal(ctx, sl.Last(), sl.Last().Protocol() >= protocol.V2); err != nil {
		return err
	}
	err := b.checkSeal(sl.Last())
	if err != nil {
		b.envelope, b.session = nil, nil
	}
	return err
}

// storage is the stage that makes an agreed slot durable.
type storage struct {
	ledger      Ledger
	lane        *lane.Lane
	saveBundles func() error
	doubts      *doubt.List
	attendance  Attendance
	metrics     Metrics
	log         log.Logger
}

// store writes the slot to the ledger, with the blocks that are there.
func (s *storage) store(ctx context.Context, c *Candidate, agreement []byte) error {
	sl := c.slot
	record := &ledger.Record{Subblocks: sl.agreed, Payloads: map[sequence.ChainID]*eth.ExecutionPayloadEnvelope{}, Agreement: agreement, Lane: s.lane.State().Encode()}
	for _, b := range sl.blocks {
		if b.envelope == nil {
			continue
		}
		if err := s.rewindLedger(ctx, b); err != nil {
			s.log.Warn("Agreed block is made again later", "chain", b.ID, "slot", sl.Time, "why", err)
			s.metrics.BlockDelayed(b.ID, DelayLedger)
			b.drop()
		} else {
			record.Payloads[b.ID] = b.envelope
		}
	}
	// A bundle that came in during this slot is known on disk before it is agreed.
	if sl.report.Executed > 0 || slices.ContainsFunc(c.Subblock.Steps, func(st sequence.Step) bool { return st.Bundle != (common.Hash{}) }) {
		if err := s.saveBundles(); err != nil {
			return fmt.Errorf("saving the bundles of slot %d: %w", sl.Time, err)
		}
	}
	if err := s.ledger.Append(context.WithoutCancel(ctx), record); err != nil {
		return fmt.Errorf("writing slot %d to the ledger: %w", sl.Time, err)
	}
	return nil
}

// rewindLedger brings the ledger to the block that a sealed one builds on. When L1 took blocks
// back and the operators have agreed on others, the ledger has the old ones until the
// chain's reconciler comes by.
func (s *storage) rewindLedger(ctx context.Context, b *block) error {
	logged, _, ok := s.ledger.Head(b.ID)
	if !ok || logged == b.opening.Parent() {
		return nil
	}
	if b.err != nil {
		return b.err
	}
	return b.Rewind(context.WithoutCancel(ctx), logged)
}

// Abandon gives up a slot of which only some subblocks were agreed: L1 has taken back
// what it builds on.
func (sl *Slot) Abandon(ctx context.Context) {
	sl.env.Log.Warn("Agreed subblocks were taken back before their slot was sealed", "slot", sl.Time, "subblocks", len(sl.agreed), "why", sl.Void(ctx))
	for _, b := range sl.blocks { // its bundles run again
		sl.env.Bundles.Replaced(b.ID, b.opening.ParentNumber+1)
	}
	sl.Discard()
}

// Announce tells engines, the bundle pool and the listener what was agreed on: after a subblock is committed, or with
// the last one when the slot is durable.
func (c *Candidate) Announce() {
	a := c.slot.env.announcing()
	a.publish(c)
	a.recordOutcomes(c)
	a.reportSubblock(c)
}

// recordOutcomes has the kinds of work report what became of theirs.
func (a announcing) recordOutcomes(c *Candidate) {
	sl := c.slot
	ran := func() map[common.Hash]bundlepool.Ran {
		sl.mu.Lock()
		defer sl.mu.Unlock()
		return maps.Clone(sl.ran) // this operator may be at work on the slot's next subblock
	}
	agreed := builder.Agreed{
		Subblock: c.Subblock, Slot: sl.agreed, Order: c.order, Ran: ran, Bundles: a.bundles, Log: a.log,
		Results: c.results, Credit: a.builder.Credit, Sessions: map[sequence.ChainID]engine.Session{},
	}
	for _, r := range c.ran {
		agreed.Sessions[r.chain] = r.session
	}
	counts := agreed.Report()
	sl.report.Executed += counts.Executed
	sl.report.Failed += counts.Failed
	sl.report.PutOff += counts.PutOff
	sl.report.Subblocks++
	if c.order != nil {
		sl.report.Led++
	}
}

// publish has the engines answer from what is agreed on now. Nothing waits for it. Blocks that
// are sealed become the engines' heads in a moment.
func (a announcing) publish(c *Candidate) {
	if c.Subblock.Last() {
		return
	}
	sub := c.Subblock
	for _, r := range c.ran {
		a.run(func() {
			ctx, cancel := context.WithTimeout(a.process, publishTime)
			defer cancel()
			err := r.session.Publish(ctx, sub.Result(r.chain).Transactions)
			if err != nil && !errors.Is(err, engine.ErrNotFound) && !errors.Is(err, engine.ErrSessionClosed) {
				a.log.Debug("Engine does not answer from what is agreed on", "chain", r.chain, "slot", sub.Slot, "subblock", sub.Index, "err", err)
			}
		})
	}
}

// Replay makes a chain's block of an agreed slot from the slot's subblocks, and stores it in the engine.
func (e *Env) Replay(ctx context.Context, at chains.Position, r *ledger.Record) (*eth.ExecutionPayloadEnvelope, error) {
	b := &block{Position: at, opening: r.Subblocks[0].Opening(at.ID), resets: at.Driver.Resets()}
	sl := &Slot{env: e, clock: e.Clock, Time: r.Slot(), blocks: []*block{b}, agreed: r.Subblocks}
	e.opening().begin(sl)
	defer sl.Discard()
	if err := sl.finishBlock(ctx, b); err != nil {
		return nil, err
	}
	if err := b.Engine.Insert(ctx, b.ref.Hash); err != nil && !errors.Is(err, engine.ErrNotFound) {
		return nil, fmt.Errorf("storing it: %w", err)
	}
	sl.env.announcing().passResults(sl)
	return b.envelope, nil
}

// passResults tells the pool how the transactions ended that were committed before they had run here.
func (a announcing) passResults(sl *Slot) {
	if len(sl.ran) > 0 {
		a.bundles.Results(sl.ran)
	}
}

// publishTime bounds telling the engines: later, something newer is agreed on.
const publishTime = time.Second
