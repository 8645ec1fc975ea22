// Package second has another execution client judge the blocks that a chain's engine seals, before the operator votes
// for them. The client is used by the Engine API alone, so that any will do. It makes no blocks; what it lacks of the chain
// it gets from the chain's engine.
package second

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Mode says what the second client may hold back.
type Mode string

const (
	// Warn: nothing. What it says is logged and counted.
	Warn Mode = "warn"
	// Require: a block that it does not find valid is not sealed, so that the operator does not vote for it.
	Require Mode = "require"
)

// Check says whether there is such a mode.
func (m Mode) Check() error {
	if m != Warn && m != Require {
		return fmt.Errorf("%q: expected %s or %s", string(m), Warn, Require)
	}
	return nil
}

// Client is what is used of the second client: an engine.Client with Options.Standard has it.
type Client interface {
	Head(ctx context.Context) (engine.BlockInfo, error)
	Block(ctx context.Context, number uint64) (engine.BlockInfo, error)
	Import(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) error
	SetHead(ctx context.Context, head, safe, finalized common.Hash) error
	Close()
}

// Verdict is what the second client says of a sealed block.
type Verdict string

const (
	Valid   Verdict = "valid"
	Invalid Verdict = "invalid"
	None    Verdict = "none" // it is gone, hangs, or lacks the blocks below
)

// Config of a second client.
type Config struct {
	Mode Mode
	// Dial connects to the client. It tries until the client answers, and passes on why it does not yet. If it gives up
	// before its context ends, it is called again later: the client may have been repaired.
	Dial func(ctx context.Context, waiting func(error)) (Client, error)
	// Patience is how long a block waits for its verdict, with Require. The other chains of its slot wait with it, once: a
	// client that has not answered is not asked again before it does.
	Patience time.Duration
	Clock    clock.Clock
	Log      log.Logger
	// Judged receives the verdict on each sealed block.
	Judged func(Verdict)
	// Trouble receives in a few words why the client cannot judge blocks, and "" when it can again.
	Trouble func(string)
}

// Engine is a chain's engine whose blocks a second client judges.
type Engine struct {
	engine.Engine
	cfg Config

	sealed chan question
	moved  chan struct{} // the chain's engine may have another head
	stop   context.CancelFunc
	done   sync.WaitGroup
	first  chan struct{} // closed once the client has caught up

	mu     sync.Mutex
	parent common.Hash // of the newest session
	fault  error       // why the client cannot judge the next block, nil if it can
	busy   time.Time   // since when it has been at work, zero if it is not
}

var (
	_ engine.Engine  = (*Engine)(nil)
	_ engine.Checked = (*Engine)(nil)
	_ Client         = (*engine.Client)(nil)
)

// question is a sealed block that the client has to judge.
type question struct {
	payload *eth.ExecutionPayloadEnvelope
	verdict chan error
}

// maxAsked is how many sealed blocks wait for a client that does not answer. They are kept in memory.
const maxAsked = 4

// New has a second client judge the blocks of an engine, until Stop or Close. It does not wait for the client.
func New(own engine.Engine, cfg Config) *Engine {
	e := &Engine{
		Engine: own, cfg: cfg, sealed: make(chan question, maxAsked), moved: make(chan struct{}, 1), first: make(chan struct{}),
		fault: fmt.Errorf("%w: the second client is not compared with the chain yet", engine.ErrUnavailable),
	}
	ctx, cancel := context.WithCancel(context.Background())
	e.stop = cancel
	e.done.Go(func() { e.run(ctx) })
	return e
}

// Await waits until the client has caught up with the chain for the first time.
func (e *Engine) Await(ctx context.Context) error {
	select {
	case <-e.first:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Stop ends the connection to the second client, and leaves the chain's engine alone.
func (e *Engine) Stop() {
	e.stop()
	e.done.Wait()
}

func (e *Engine) Close() {
	e.Stop()
	e.Engine.Close()
}

// Checkable implements engine.Checked.
func (e *Engine) Checkable() error {
	if e.cfg.Mode != Require {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.fault == nil && !e.busy.IsZero() && e.cfg.Clock.Since(e.busy) >= e.cfg.Patience {
		return e.silent()
	}
	return e.fault
}

func (e *Engine) silent() error {
	return fmt.Errorf("%w: the second client has not answered within %v", engine.ErrUnavailable, e.cfg.Patience)
}

// unable is why the client cannot judge the next block, as it was when it last answered.
func (e *Engine) unable() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.fault
}

// work notes how long the client takes to answer.
func (e *Engine) work(f func()) {
	set := func(since time.Time) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.busy = since
	}
	set(e.cfg.Clock.Now())
	defer set(time.Time{})
	f()
}

func (e *Engine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	if err := e.Checkable(); err != nil && !engine.IsAgreed(ctx) { // before the other chains build a slot that cannot be sealed
		return nil, fmt.Errorf("chain %s: open on %s: %w", e.Chain(), parent, err)
	}
	s, err := e.Engine.Open(ctx, parent, attrs)
	if err != nil {
		return nil, err
	}
	e.mu.Lock()
	moved := e.parent != parent.Hash
	e.parent = parent.Hash
	e.mu.Unlock()
	if moved {
		e.look()
	}
	return &session{s, e}, nil
}

func (e *Engine) SetHead(ctx context.Context, head, safe, finalized common.Hash) error {
	defer e.look()
	return e.Engine.SetHead(ctx, head, safe, finalized)
}

// Finalized is that of the first client.
func (e *Engine) Finalized(ctx context.Context) (engine.BlockInfo, error) {
	return engine.Finalized(ctx, e.Engine)
}

// Storage implements engine.StorageReader.
func (e *Engine) Storage(ctx context.Context, account common.Address, keys []common.Hash) ([]common.Hash, error) {
	return engine.Storage(ctx, e.Engine, account, keys)
}

// Front is that of the first client.
func (e *Engine) Front() engine.Front { return engine.FrontOf(e.Engine) }

// Throttle implements engine.Throttler.
func (e *Engine) Throttle(ctx context.Context, tx, block uint64, lasts time.Duration) error {
	return engine.Throttle(ctx, e.Engine, tx, block, lasts)
}

// look has the client brought to the head of the chain's engine, in the background.
func (e *Engine) look() {
	select {
	case e.moved <- struct{}{}:
	default:
	}
}

// session is a block that the second client judges when it is sealed.
type session struct {
	engine.Session
	e *Engine
}

// Probe implements engine.Prober.
func (s *session) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	return engine.Probe(ctx, s.Session, call)
}

// IncludeAll implements atonce.Includer.
func (s *session) IncludeAll(ctx context.Context, b atonce.Batch) (atonce.Outcome[engine.TxResult], error) {
	return atonce.IncludeAll(ctx, s.Session, b)
}

// Market implements engine.MarketReader.
func (s *session) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	return engine.ReadMarket(ctx, s.Session, opts)
}

func (s *session) Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error) {
	return s.SealAs(ctx, sequence.Seal{})
}

// SealAs implements engine.SealChecker.
func (s *session) SealAs(ctx context.Context, stated sequence.Seal) (*eth.ExecutionPayloadEnvelope, error) {
	payload, err := engine.SealAs(ctx, s.Session, stated)
	if err != nil {
		return nil, err
	}
	if err := s.e.ask(ctx, payload); err != nil {
		return nil, fmt.Errorf("chain %s: block %s is not voted for: %w: %w", s.e.Chain(), payload.ExecutionPayload.ID(), err, engine.ErrSessionClosed)
	}
	return payload, nil
}

// ask has the client judge a block. Nothing waits for it with Warn, or if the operators have agreed on the block.
func (e *Engine) ask(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) error {
	q := question{payload, make(chan error, 1)}
	err := e.unable()
	if err == nil {
		select {
		case e.sealed <- q:
		default:
			err = e.silent()
		}
	}
	if err != nil {
		e.cfg.Judged(None)
	}
	if e.cfg.Mode == Warn || engine.IsAgreed(ctx) {
		return nil
	}
	if err != nil {
		return err
	}
	patience := e.cfg.Clock.NewTimer(e.cfg.Patience)
	defer patience.Stop()
	select {
	case err := <-q.verdict:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-patience.Ch():
		return e.silent()
	}
}
