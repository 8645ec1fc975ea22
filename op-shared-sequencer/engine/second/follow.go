package second

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

const (
	// recheck is how often the client is compared with the chain's engine, whose head the chain's driver moves.
	recheck = time.Second
	// redial is after how long a client that has refused the connection is tried again.
	redial = 10 * time.Second
	// rest is for how long the client is not asked when it does not even accept a block that has only deposits. Then it
	// has other rules, and each attempt would cost the other chains a turn.
	rest = 30 * time.Second
	// batch is how many blocks the client gets at a time. While it lacks more, it judges none.
	batch = 32
)

var (
	errBehind = errors.New("has not caught up")
	// errOwn is of the chain's own engine, and says nothing of the client.
	errOwn = errors.New("the chain's engine")
)

// differs is what the client does, as Config.Trouble receives it.
const differs = "calls a block of the chain invalid"

// run works with the client, one call after the other.
func (e *Engine) run(ctx context.Context) {
	other := e.connect(ctx)
	if other == nil {
		return
	}
	defer other.Close()
	c := &client{Client: other, e: e}
	e.look()
	for {
		timer := e.cfg.Clock.NewTimer(recheck)
		select {
		case q := <-e.sealed:
			e.work(func() { q.verdict <- c.judge(ctx, q.payload) })
		case <-e.moved:
			e.work(func() { _ = c.follow(ctx) })
		case <-timer.Ch():
			e.work(func() { _ = c.follow(ctx) })
		case <-ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// connect returns nil if the context ends first.
func (e *Engine) connect(ctx context.Context) Client {
	for ctx.Err() == nil {
		c, err := e.cfg.Dial(ctx, func(why error) { _ = e.note(ctx, why) })
		if err == nil {
			return c
		}
		_ = e.note(ctx, err)
		_ = e.cfg.Clock.SleepCtx(ctx, redial)
	}
	return nil
}

// note keeps why the client cannot judge the next block, nil if it can. It returns that for those who wait for a verdict.
func (e *Engine) note(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return err // it was given up
	}
	trouble := ""
	switch {
	case err == nil:
	case errors.Is(err, engine.ErrInvalidBlock):
		trouble = differs
		// Not ErrDiffers: the block is agreed on, and other transactions in the next one do not help.
		err = fmt.Errorf("%w: the second client %s: %w", engine.ErrUnavailable, trouble, err)
	case errors.Is(err, errBehind):
		trouble = "is behind the chain"
		err = fmt.Errorf("%w: the second client %w", engine.ErrUnavailable, err)
	default:
		trouble = "gives no verdict"
		err = fmt.Errorf("%w: the second client %s: %w", engine.ErrUnavailable, trouble, err)
	}
	e.mu.Lock()
	before := e.fault
	e.fault = err
	e.mu.Unlock()
	e.cfg.Trouble(trouble)
	switch l := e.cfg.Log; {
	case trouble == differs:
		l.Error("The second client calls a block of the chain invalid, and judges none on it", "chain", e.Chain(), "err", err)
	case err != nil:
		l.Warn("The second client cannot judge the chain's blocks", "chain", e.Chain(), "err", err)
	case before != nil:
		l.Info("The second client judges the chain's blocks", "chain", e.Chain())
	}
	return err
}

// client is the second client. Only run uses it.
type client struct {
	Client
	e      *Engine
	head   common.Hash // of the chain's engine, when the client had last caught up with it
	newest common.Hash // the block that the client has found valid last
	caught bool        // it has caught up before
	denied bool        // it has called the last sealed block invalid
	rests  time.Time   // until then
}

// judge gives a sealed block to the client.
func (c *client) judge(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) error {
	verdict, err := c.verdict(ctx, payload)
	c.e.cfg.Judged(verdict)
	return err
}

func (c *client) verdict(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) (Verdict, error) {
	p := payload.ExecutionPayload
	if c.head != p.ParentHash { // clients check everything only of a block on their head
		if err := c.follow(ctx); err != nil {
			return None, err
		}
	}
	err := c.Import(ctx, payload)
	if lacksParent(err) { // it has restarted without its newest blocks
		if err := c.follow(ctx); err != nil {
			return None, err
		}
		err = c.Import(ctx, payload)
	}
	switch {
	case err == nil:
		c.newest = p.BlockHash
		if c.denied {
			c.denied = false
			c.e.cfg.Trouble("")
		}
		return Valid, nil
	case errors.Is(err, engine.ErrInvalidBlock):
		if onlyDeposits(p) {
			c.rests = c.e.cfg.Clock.Now().Add(rest)
			_ = c.e.note(ctx, err)
		}
		err = fmt.Errorf("%w: the second client: %w", engine.ErrDiffers, err)
		c.denied = true
		c.e.cfg.Trouble(differs)
		c.e.cfg.Log.Error("The second client calls a sealed block invalid", "chain", c.e.Chain(), "block", p.ID(), "err", err)
		return Invalid, err
	}
	return None, c.e.note(ctx, err)
}

func onlyDeposits(p *eth.ExecutionPayload) bool {
	return !slices.ContainsFunc(p.Transactions, func(tx eth.Data) bool { return len(tx) > 0 && tx[0] != types.DepositTxType })
}

func lacksParent(err error) bool {
	return errors.Is(err, engine.ErrUnknownParent) || errors.Is(err, engine.ErrParentState)
}

// follow brings the client to the head of the chain's engine, or some blocks nearer.
func (c *client) follow(ctx context.Context) error {
	fault := c.e.unable()
	if c.e.cfg.Clock.Now().Before(c.rests) {
		return fault
	}
	own := c.e.Engine
	head, err := own.Head(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", errOwn, err)
	}
	err = c.bring(ctx, head, fault != nil)
	if errors.Is(err, errOwn) {
		return err
	}
	if err != nil {
		c.head, c.newest = common.Hash{}, common.Hash{}
		if errors.Is(err, errBehind) {
			c.e.look() // at once
		}
		return c.e.note(ctx, err)
	}
	c.head, c.newest = head.Hash, head.Hash
	if fault != nil {
		_ = c.e.note(ctx, nil)
	}
	if !c.caught {
		c.caught = true
		close(c.e.first)
	}
	return nil
}

// bring makes a block of the chain's engine the client's head, and gives the client what it lacks below. prove also has
// it judge the block again if it has it: a client may answer everything else and hang there.
func (c *client) bring(ctx context.Context, head engine.BlockInfo, prove bool) error {
	if c.newest == head.Hash && !prove && c.SetHead(ctx, head.Hash, common.Hash{}, common.Hash{}) == nil {
		return nil
	}
	base, err := c.common(ctx, head)
	if err != nil {
		return err
	}
	first := base.Number + 1
	if prove {
		first = max(1, min(first, head.Number))
	}
	last := min(head.Number, first+batch-1)
	for n := first; n <= last; n++ {
		if base, err = c.give(ctx, n); err != nil {
			return err
		}
	}
	if err := c.SetHead(ctx, base.Hash, common.Hash{}, common.Hash{}); err != nil {
		return err
	}
	if last < head.Number {
		return fmt.Errorf("%w: it is at block %d of %d", errBehind, last, head.Number)
	}
	return nil
}

// give has the client judge a block of the chain.
func (c *client) give(ctx context.Context, number uint64) (engine.BlockInfo, error) {
	own := c.e.Engine
	b, err := own.Block(ctx, number)
	if err != nil {
		return b, fmt.Errorf("%w: %w", errOwn, err)
	}
	payload, err := own.Payload(ctx, b.Hash)
	if err != nil {
		return b, fmt.Errorf("%w: %w", errOwn, err)
	}
	err = c.Import(ctx, payload)
	if lacksParent(err) {
		// A crash can leave a block without its state. Making it the head recovers that.
		if err = c.SetHead(ctx, b.ParentHash, common.Hash{}, common.Hash{}); err == nil {
			err = c.Import(ctx, payload)
		}
	}
	return b, err
}

// common is a block that the client and the chain's engine have in their chains: the newest, or one not far below it.
func (c *client) common(ctx context.Context, head engine.BlockInfo) (engine.BlockInfo, error) {
	at, err := c.Head(ctx)
	if err != nil {
		return at, err
	}
	own := c.e.Engine
	for n, step := min(at.Number, head.Number), uint64(1); ; n, step = n-min(n, step), 2*step {
		ours, err := own.Block(ctx, n)
		if err != nil {
			return ours, fmt.Errorf("%w: %w", errOwn, err)
		}
		theirs, err := c.Block(ctx, n)
		if err != nil && !errors.Is(err, engine.ErrNotFound) {
			return ours, err
		}
		if theirs.Hash == ours.Hash {
			return ours, nil
		}
		if n == 0 {
			return ours, fmt.Errorf("its genesis block is %s, the chain's engine has %s: give both the same genesis", theirs.Hash, ours.Hash)
		}
	}
}
