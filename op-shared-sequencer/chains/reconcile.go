package chains

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Recheck is how often a chain that is in line is looked at, although nothing was heard of it.
const Recheck = 500 * time.Millisecond

// Run reconciles the chain until the operator's process ends. While all is in line it sleeps until something
// happens to the chain, or recheck is over.
func (c *Chain) Run(recheck time.Duration) {
	ctx := c.env.Ctx
	for ctx.Err() == nil {
		if !c.Reconcile(ctx) {
			_ = c.env.Clock.SleepCtx(ctx, plan.Poll) // not less: its own work wakes it too
			continue
		}
		timer := c.env.Clock.NewTimer(recheck)
		select {
		case <-c.woken:
		case <-timer.Ch():
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// Reconcile brings what is kept of the chain in line with the head that its driver builds on, as far as that is
// possible now. It says whether there is nothing more to do until something happens to the chain.
func (c *Chain) Reconcile(ctx context.Context) (settled bool) {
	d := c.Driver()
	if d == nil {
		return true
	}
	c.compareDerived(ctx, d)
	c.resetIfOrphaned(ctx, d)
	c.forgetOrphanedReplacement(ctx, d)
	o := c.observe(d)
	if !o.reason().Ready() {
		c.mendEngine()
		c.forgetDenied(ctx, d)
		return false
	}
	if c.needsReconciling(o.head) {
		if c.worthTrying() {
			c.reconcileBlocks(ctx)
		}
		return false
	}
	c.setRemainder(nil)
	if have, ok := c.env.History.Head(c.ID); (ok && have.Hash == o.head.Hash) || c.leased() {
		return true
	}
	c.syncHistory(Position{Chain: c, Driver: d, Head: o.head})
	return false
}

// NeedsHelp has an engine in trouble mended, and the reconciler look at the chain: there is no event for some of what
// it acts on, such as an invalidated block.
func (c *Chain) NeedsHelp() {
	c.mendEngine()
	c.wake()
}

// needsReconciling says whether something is to be brought in line before the chain can be
// built on.
func (c *Chain) needsReconciling(head eth.L2BlockRef) bool {
	if c.isUnproven() || c.missed.Load() != 0 {
		return true
	}
	logged, _, ok := c.env.Ledger.Head(c.ID)
	return (ok && logged.Hash != head.Hash) || c.env.Ledger.Builds(c.ID, head.Hash)
}

// obstacle is the failure with which the reconciler's last attempts have ended.
type obstacle struct {
	why         string
	first, last time.Time
}

// worthTrying spaces attempts that fail in the same way, as each can execute a whole block. The pause is a tenth of the
// time for which they have failed, and at most Recheck.
func (c *Chain) worthTrying() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := c.unsettled
	return c.env.Clock.Since(o.last) >= min(o.last.Sub(o.first)/10, Recheck)
}

// remainder is why the reconciler could not bring the chain in line, "" if it could or is at it.
func (c *Chain) remainder() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unsettled.why
}

func (c *Chain) setRemainder(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch now := c.env.Clock.Now(); {
	case err == nil:
		c.unsettled = obstacle{}
	case err.Error() == c.unsettled.why:
		c.unsettled.last = now
	default:
		c.unsettled = obstacle{why: err.Error(), first: now, last: now}
	}
}

// reconcileBlocks brings the engine, the ledger and the bundle pool in line with the head that
// the chain's driver builds on.
func (c *Chain) reconcileBlocks(ctx context.Context) {
	l, ok := c.Lease(nil)
	if !ok {
		return // a slot is at it
	}
	defer l.Release()
	// Again, now that nobody else works on the chain.
	head, why := l.Usable()
	if !why.Ready() || !c.needsReconciling(head) {
		return
	}
	p := &Position{Chain: c, Driver: l.Driver, Head: head}
	err := p.proveEngine(ctx)
	if err == nil {
		if err = p.redeliver(ctx); err != nil && IsEngineFailure(err) {
			c.EngineFailed(err)
		}
	}
	c.setRemainder(err)
}

// Batch bounds the blocks that are redelivered, or noted, in one look at a chain.
const Batch = 32

// redeliver delivers agreed blocks that the driver does not have: it lost them with
// its engine, they could not be delivered before, or this operator could not run them
// when they were agreed. Blocks that are no longer valid, because their L1 origin is gone
// or they were invalidated, are given up.
func (p *Position) redeliver(ctx context.Context) error {
	for done := 0; ; done++ {
		logged, _, ok := p.env.Ledger.Head(p.ID)
		logged, err := p.noteDerived(ctx, logged)
		if err == nil && !p.env.Ledger.Builds(p.ID, p.Head.Hash) {
			err = p.dropUnagreed(ctx, logged)
		}
		if err != nil {
			return err
		}
		if !p.env.Ledger.Builds(p.ID, p.Head.Hash) {
			if !ok || logged.Hash == p.Head.Hash {
				return nil
			}
			if logged.Number > p.Head.Number {
				if err := p.awaitDerivation(ctx, logged); err != nil {
					return err
				}
			}
			return p.Rewind(ctx, logged)
		}
		if done == Batch { // others may want to look at the chain
			return fmt.Errorf("replaying agreed blocks from the ledger, now at %s", p.Head)
		}
		// The chain may have been stopped or reset since the last block.
		if why := p.Driver.paused(); !why.Ready() {
			return errors.New(why.String())
		}
		valid, err := p.redeliverNext(ctx, logged)
		if err != nil {
			return err
		}
		if !valid {
			return p.Rewind(ctx, logged)
		}
	}
}

// redeliverNext delivers the agreed block on the head, which then is the head. valid is false if the block is
// not valid any more.
func (p *Position) redeliverNext(ctx context.Context, logged eth.BlockID) (valid bool, _ error) {
	r, err := p.env.Ledger.Following(p.ID, p.Head.Hash)
	if err != nil {
		return false, fmt.Errorf("its agreed block on %s cannot be read: %w", p.Head, err)
	}
	env, made, err := p.agreedBlock(ctx, r)
	if env == nil || err != nil {
		return false, err
	}
	ref, err := derive.PayloadToBlockRef(p.Rollup, env.ExecutionPayload)
	if err != nil {
		return false, fmt.Errorf("reading block %d of the ledger: %w", env.ExecutionPayload.BlockNumber, err)
	}
	switch err := p.Driver.Deliver(env, ref, false); {
	case err == nil:
		p.env.Metrics.BlockRedelivered(p.ID)
		p.env.Log.Info("Agreed block was delivered again", "chain", p.ID, "block", ref, "made", made)
	case errors.Is(err, opengine.ErrPayloadDenied), errors.Is(err, opengine.ErrPayloadInvalid):
		return false, nil
	default:
		return false, fmt.Errorf("agreed block %s cannot be delivered yet: %w", ref, p.orLost(ctx, err))
	}
	if logged.Hash == p.Head.Hash || logged.Number < ref.Number {
		if err := p.env.Ledger.Advance(ctx, p.ID, env); err != nil {
			return false, err
		}
	}
	p.Head = ref
	return true, nil
}

// agreedBlock is the chain's block of an agreed slot, nil if it is no longer valid. A
// block that this operator could not run when it was agreed is made from what was agreed.
func (p *Position) agreedBlock(ctx context.Context, r *ledger.Record) (env *eth.ExecutionPayloadEnvelope, made bool, err error) {
	opening := r.Subblocks[0].Opening(p.ID)
	origin, err := p.Driver.L1.AtHeightOf(ctx, opening.L1Origin)
	if err != nil {
		return nil, false, fmt.Errorf("its agreed block of slot %d cannot be checked against L1: %w", r.Slot(), err)
	}
	if origin.Hash != opening.L1Origin.Hash {
		return nil, false, nil
	}
	if env = r.Payloads[p.ID]; env == nil {
		if env, err = p.env.Replay(ctx, *p, r); err != nil {
			return nil, false, fmt.Errorf("making its agreed block of slot %d: %w", r.Slot(), err)
		}
		made = true
	}
	denied, err := p.Driver.isDenied(env.ExecutionPayload.ID())
	if denied || err != nil {
		return nil, made, err
	}
	return env, made, nil
}

// noteDerived brings the ledger to the agreed blocks that derivation has made before this
// operator did: it was behind, and what the batcher has posted came before the other
// operators' word. It returns the ledger's new head.
func (p *Position) noteDerived(ctx context.Context, logged eth.BlockID) (eth.BlockID, error) {
	for done := 0; logged.Number < p.Head.Number; done++ {
		if done == Batch {
			return logged, fmt.Errorf("recording derived blocks in the ledger, now at %s", logged)
		}
		r, err := p.env.Ledger.Following(p.ID, logged.Hash)
		if errors.Is(err, ledger.ErrNotFound) {
			break
		}
		if err != nil {
			return logged, fmt.Errorf("its agreed block on %s cannot be read: %w", logged, err)
		}
		at, err := p.BlockAt(ctx, logged.Number+1)
		if err != nil {
			return logged, fmt.Errorf("its block %d cannot be read: %w", logged.Number+1, p.orLost(ctx, err))
		}
		env, err := p.Engine.Payload(ctx, at.Hash)
		if err != nil {
			return logged, fmt.Errorf("its block %s cannot be read: %w", at.ID(), p.orLost(ctx, err))
		}
		if at.ParentHash != logged.Hash || !isAgreed(r, p.ID, env.ExecutionPayload) {
			break
		}
		if err := p.env.Ledger.Advance(ctx, p.ID, env); err != nil {
			return logged, err
		}
		logged = at.ID()
	}
	return logged, nil
}

// isAgreed says whether a block on the same parent is the chain's of an agreed slot. If its
// hash was not agreed, its content was.
func isAgreed(r *ledger.Record, chain sequence.ChainID, p *eth.ExecutionPayload) bool {
	if seal, ok := r.Subblocks[len(r.Subblocks)-1].Seal(chain); ok && !seal.Deferred() {
		return seal.BlockHash == p.BlockHash
	}
	content := slices.Clone(r.Subblocks[0].Opening(chain).Deposits)
	for _, sub := range r.Subblocks {
		content = append(content, sub.Transactions(chain)...)
	}
	txs := sequence.WithoutPostExec(p.Transactions) // refunds follow from the steps
	return r.Slot() == sequence.Slot(p.Timestamp) && slices.EqualFunc(content, txs, func(a []byte, b eth.Data) bool { return bytes.Equal(a, b) })
}
