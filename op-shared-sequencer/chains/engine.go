package chains

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// engineTrouble is what is known of trouble with the chain's engine. Chain.mu guards it.
type engineTrouble struct {
	err      error // what is wrong with it, nil if nothing is
	mending  bool
	mendAt   time.Time // not before
	unproven bool      // mended, and not asked yet whether it has the driver's head
}

// retryEngine is how often an engine that failed is tried again.
const retryEngine = 500 * time.Millisecond

// ErrLost: the engine does not have a block of the chain that its driver builds on.
var ErrLost = errors.New("the engine has lost blocks")

// IsEngineFailure says whether an error is the engine's: it is gone, or lost blocks or state. One that differs about a
// block works on.
func IsEngineFailure(err error) bool {
	return !errors.Is(err, engine.ErrDiffers) && (errors.Is(err, engine.ErrUnavailable) || errors.Is(err, engine.ErrUnknownParent) || errors.Is(err, ErrLost) ||
		errors.Is(err, engine.ErrParentState) || errors.Is(err, engine.ErrSessionClosed))
}

// NameEngineFault names what is wrong with an engine, in one of a fixed set of words.
func NameEngineFault(err error) string {
	for _, fault := range []struct {
		err  error
		name string
	}{
		{engine.ErrDiffers, "differs"}, {ErrLost, "lost_blocks"}, {engine.ErrUnavailable, "unavailable"}, {engine.ErrUnknownParent, "unknown_parent"},
		{engine.ErrParentState, "parent_state"}, {engine.ErrSessionClosed, "session_lost"},
	} {
		if errors.Is(err, fault.err) {
			return fault.name
		}
	}
	return "other"
}

// EngineFailed notes an error of the chain's engine, which is mended in the background: the other chains do not wait
// for it.
func (c *Chain) EngineFailed(err error) {
	c.env.Metrics.EngineFailed(c.ID, NameEngineFault(err))
	c.mu.Lock()
	c.trouble.err = err
	c.mu.Unlock()
	c.wake()
}

// differsRest is how long a chain rests whose client differs about a block without user transactions. It grows each time:
// the client needs a person, and the other chains wait for this one whenever it comes back.
const (
	differsRest    = 30 * time.Second
	maxDiffersRest = 16 * time.Minute
)

// Differs notes that the chain's client has other results of a block than op-node. empty: the block has forced transactions
// only, so the next one would be no better.
func (c *Chain) Differs(err error, empty bool) {
	if empty {
		c.mu.Lock()
		c.rest = min(max(2*c.rest, differsRest), maxDiffersRest)
		c.trouble.err, c.trouble.mendAt = err, c.env.Clock.Now().Add(c.rest)
		c.mu.Unlock()
	}
	c.env.Metrics.EngineFailed(c.ID, NameEngineFault(err))
	c.env.Log.Error("Two implementations execute a block in different ways: this operator does not vote for it", "chain", c.ID, "err", err)
}

// Overruled notes that a block is sealed as the chain's client has made it, against op-node's own results.
func (c *Chain) Overruled(number uint64, err error) {
	c.overruled.Store(number)
	c.env.Metrics.EngineFailed(c.ID, NameEngineFault(err))
	c.env.Log.Error("Two implementations execute a block in different ways, and nothing can be left out of it: the client's result counts",
		"chain", c.ID, "block", number, "err", err)
}

// engineError says what is wrong with the engine, if anything is.
func (c *Chain) engineError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.trouble.err
}

// EngineReason is why nothing can be built in the engine, for whoever needs no more of the chain than that.
func (c *Chain) EngineReason() Reason {
	if err := c.engineError(); err != nil {
		return engineFault(err)
	}
	return Reason{}
}

// mendEngine refills the engine in the background, if it is in trouble.
func (c *Chain) mendEngine() {
	c.mu.Lock()
	e := &c.trouble
	mend := e.err != nil && !e.mending && !c.env.Clock.Now().Before(e.mendAt) && c.env.Ctx.Err() == nil
	e.mending = e.mending || mend
	c.mu.Unlock()
	if !mend {
		return
	}
	c.request(func() { // without the lock: it may run here and now
		err := c.refill(c.env.Ctx)
		if err == nil {
			c.env.Log.Info("Engine is back", "chain", c.ID)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.trouble = engineTrouble{err: err, unproven: err == nil, mendAt: c.env.Clock.Now().Add(retryEngine)}
	})
}

// refill brings the engine to the ledger's head: a crash costs it its newest blocks.
func (c *Chain) refill(ctx context.Context) error {
	res, err := c.env.Ledger.Refill(ctx, c.ID, c.Engine)
	if err != nil {
		return fmt.Errorf("refilling the engine from the ledger: %w", err)
	}
	c.env.Log.Debug("Engine compared with the ledger", "chain", c.ID, "outcome", res.Outcome, "ledger", res.Log, "engine", res.Engine)
	if e, ok := c.watched.Engine.(engine.Checked); ok { // the chain is not ready before its blocks can be voted for
		return e.Checkable()
	}
	return nil
}

// Start brings the engine to the ledger's head. If that fails, the chain is left out until its engine is back.
func (c *Chain) Start(ctx context.Context) {
	// One that hangs is not waited for as long as a refill may take.
	_, err := c.Engine.Head(Awaited(ctx))
	if err == nil {
		err = c.refill(ctx)
	}
	if err != nil {
		c.env.Log.Error("Engine cannot be brought to the ledger's head yet", "chain", c.ID, "err", err)
		c.EngineFailed(err)
	}
}

// probe asks the engine whether it is there, in the background.
func (c *Chain) probe() {
	if c.engineError() != nil || !c.probing.CompareAndSwap(false, true) {
		return
	}
	c.request(func() {
		defer c.probing.Store(false)
		if _, err := c.Engine.Head(Awaited(c.env.Ctx)); err != nil && c.env.Ctx.Err() == nil {
			c.EngineFailed(err)
		}
	})
}

// isUnproven says whether the engine was mended and not compared with its driver since.
func (c *Chain) isUnproven() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.trouble.unproven
}

// proveEngine makes sure that an engine that was mended has its driver's head. Blocks that
// derivation made are not in the ledger, and a driver does not notice that they are gone
// before it has something to say to the engine: it is asked to check.
func (p *Position) proveEngine(ctx context.Context) error {
	if !p.isUnproven() {
		return nil
	}
	_, err := p.Engine.BlockByHash(ctx, p.Head.Hash)
	switch {
	case errors.Is(err, engine.ErrNotFound):
		err = fmt.Errorf("%w: block %s, which the ledger does not have", ErrLost, p.Head)
		p.env.Log.Warn("Driver has to find its head again", "chain", p.ID, "err", err)
		p.Driver.requestReset(err)
	case err != nil:
		p.EngineFailed(err)
	}
	p.mu.Lock()
	p.trouble.unproven = false
	p.mu.Unlock()
	return err
}

// orLost tells a failure that only calls itself temporary from an engine that has lost
// the block that is built on, and has to be mended.
func (p *Position) orLost(ctx context.Context, err error) error {
	if _, lost := p.Engine.BlockByHash(ctx, p.Head.Hash); errors.Is(lost, engine.ErrNotFound) {
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	return err
}

// BlockAt is the block at a height of the chain that ends in the position's head. That need
// not be the engine's canonical chain: an engine goes back only when another block is put
// in its place, and the driver may not have told it of its head yet.
func (p *Position) BlockAt(ctx context.Context, number uint64) (engine.BlockInfo, error) {
	at, err := p.Engine.Block(ctx, p.Head.Number)
	if err == nil && at.Hash == p.Head.Hash {
		return p.Engine.Block(ctx, number)
	}
	if err != nil && !errors.Is(err, engine.ErrNotFound) {
		return at, err
	}
	for hash := p.Head.Hash; ; hash = at.ParentHash {
		at, err = p.Engine.BlockByHash(ctx, hash)
		if errors.Is(err, engine.ErrNotFound) {
			return at, fmt.Errorf("%w: %w", ErrLost, err)
		}
		if err != nil || at.Number <= number {
			return at, err
		}
	}
}
