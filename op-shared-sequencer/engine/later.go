package engine

import (
	"context"
	"fmt"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Later is an Engine that is still being connected. Until the connection is made, every call
// fails with ErrUnavailable at once, so that other chains do not wait for it.
type Later struct {
	chain sequence.ChainID
	stop  context.CancelFunc
	done  chan struct{}

	mu     sync.Mutex
	engine Engine
	err    error // why there is none
	gaveUp error // why dialing has ended without one
}

var _ Engine = (*Later)(nil)

// Connect dials in the background until Close. dial has to try until the engine answers, as
// Dial does, and passes the reasons for its failures to waiting. If it gives up before its
// context ends, another attempt would not help either, and refused receives the reason.
func Connect(chain sequence.ChainID, dial func(ctx context.Context, waiting func(error)) (Engine, error), refused func(error)) *Later {
	l := &Later{chain: chain, done: make(chan struct{}), err: fmt.Errorf("chain %s: %w: not connected yet", chain, ErrUnavailable)}
	ctx, cancel := context.WithCancel(context.Background())
	l.stop = cancel
	go func() {
		defer close(l.done)
		e, err := dial(ctx, l.waiting)
		l.mu.Lock()
		l.engine = e
		if err != nil {
			l.engine, l.gaveUp, l.err = nil, err, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		l.mu.Unlock()
		if err != nil && ctx.Err() == nil {
			refused(err)
		}
	}()
	return l
}

// waiting keeps the reason why there is no engine yet, for the errors of calls.
func (l *Later) waiting(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = fmt.Errorf("chain %s: %w: not connected yet: %w", l.chain, ErrUnavailable, why)
}

// Await waits until the engine is connected, or dialing has given up.
func (l *Later) Await(ctx context.Context) error {
	select {
	case <-l.done:
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.gaveUp
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Close ends the dialing, or closes the engine.
func (l *Later) Close() {
	l.stop()
	<-l.done
	if e, err := l.get(); err == nil {
		e.Close()
	}
}

func (l *Later) get() (Engine, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.engine == nil {
		return nil, l.err
	}
	return l.engine, nil
}

func (l *Later) Chain() sequence.ChainID { return l.chain }

// connected makes a call of the engine. Without an engine it returns the reason why there is none yet.
func connected[T any](l *Later, call func(e Engine) (T, error)) (result T, err error) {
	e, err := l.get()
	if err != nil {
		return result, err
	}
	return call(e)
}

func (l *Later) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (Session, error) {
	return connected(l, func(e Engine) (Session, error) { return e.Open(ctx, parent, attrs) })
}

func (l *Later) Insert(ctx context.Context, hash common.Hash) error {
	e, err := l.get()
	if err != nil {
		return err
	}
	return e.Insert(ctx, hash)
}

func (l *Later) Import(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) error {
	e, err := l.get()
	if err != nil {
		return err
	}
	return e.Import(ctx, payload)
}

func (l *Later) SetHead(ctx context.Context, head, safe, finalized common.Hash) error {
	e, err := l.get()
	if err != nil {
		return err
	}
	return e.SetHead(ctx, head, safe, finalized)
}

func (l *Later) Head(ctx context.Context) (BlockInfo, error) {
	return connected(l, func(e Engine) (BlockInfo, error) { return e.Head(ctx) })
}

func (l *Later) Block(ctx context.Context, number uint64) (BlockInfo, error) {
	return connected(l, func(e Engine) (BlockInfo, error) { return e.Block(ctx, number) })
}

func (l *Later) BlockByHash(ctx context.Context, hash common.Hash) (BlockInfo, error) {
	return connected(l, func(e Engine) (BlockInfo, error) { return e.BlockByHash(ctx, hash) })
}

func (l *Later) Payload(ctx context.Context, hash common.Hash) (*eth.ExecutionPayloadEnvelope, error) {
	return connected(l, func(e Engine) (*eth.ExecutionPayloadEnvelope, error) { return e.Payload(ctx, hash) })
}

func (l *Later) Receipts(ctx context.Context, hash common.Hash) (types.Receipts, error) {
	return connected(l, func(e Engine) (types.Receipts, error) { return e.Receipts(ctx, hash) })
}

func (l *Later) Look(ctx context.Context, txs []Sent) (*Looked, error) {
	return connected(l, func(e Engine) (*Looked, error) { return e.Look(ctx, txs) })
}

func (l *Later) PoolBefore(ctx context.Context, sender common.Address, nonce uint64) ([][]byte, error) {
	return connected(l, func(e Engine) ([][]byte, error) { return e.PoolBefore(ctx, sender, nonce) })
}

func (l *Later) Find(ctx context.Context, hashes []common.Hash) ([]Found, error) {
	return connected(l, func(e Engine) ([]Found, error) { return e.Find(ctx, hashes) })
}

// Finalized serves the function of that name.
func (l *Later) Finalized(ctx context.Context) (BlockInfo, error) {
	return connected(l, func(e Engine) (BlockInfo, error) { return Finalized(ctx, e) })
}

// Storage implements StorageReader.
func (l *Later) Storage(ctx context.Context, account common.Address, keys []common.Hash) ([]common.Hash, error) {
	return connected(l, func(e Engine) ([]common.Hash, error) { return Storage(ctx, e, account, keys) })
}
