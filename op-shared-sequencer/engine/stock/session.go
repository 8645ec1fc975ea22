package stock

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// session is a block under construction.
type session struct {
	*local.Session
	e      *Engine
	parent common.Hash
}

// host is the engine of one session. Calls run one after the other, and read the state within their contexts.
type host struct {
	*Engine
	runner *runner
}

// Enter begins a call of the session.
func (h *host) Enter(ctx context.Context) (leave func(), err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if ctx.Value(atOnce{}) != nil {
		return func() {}, nil
	}
	leave, err = h.runner.enter(ctx)
	if err == nil {
		h.runner.Expect(nil) // a fill announces nothing
	}
	return leave, err
}

// atOnce marks calls that do not wait for others, and do not read the state.
type atOnce struct{}

func (s *session) Publish(ctx context.Context, txs uint64) error {
	return s.Session.Publish(context.WithValue(ctx, atOnce{}, true), txs)
}

// Result pins the state that the session runs on.
func (s *session) Result(ctx context.Context) (sequence.Result, error) {
	runnerOf(s.Miner.Reader()).layer.pinned.Store(true)
	return s.Session.Result(ctx)
}

// Fill asks for the news of the pool first, and leaves out what is too cold.
// It does not wait for transactions that are being read ahead: at its first misses, it
// reads for all of them.
func (s *session) Fill(ctx context.Context, opts engine.FillOptions) ([]engine.TxResult, *engine.Savepoint, error) {
	wait, end := newsWait, time.Now().Add(opts.MaxTime)
	if opts.MaxTime > 0 {
		wait = min(wait, opts.MaxTime/3)
	}
	s.e.news.await(ctx, wait)
	if txs := s.e.unread.list(); !worthReading(txs) {
		s.e.read(ctx, func(sc *scout) { sc.noteParties(s.e.mirror.signer, txs) })
	}
	if opts.MaxTime > 0 {
		opts.MaxTime = max(time.Until(end), opts.MaxTime/2)
		end = time.Now().Add(opts.MaxTime)
		ctx = engine.Hurried(ctx, func() bool { return time.Now().After(end) })
	}
	return s.Session.Fill(choosing(ctx, fromPool), opts)
}

// Include leaves out a transaction that is too cold.
func (s *session) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	return s.Session.Include(choosing(ctx, named), tx)
}

// Probe leaves out a call that is too cold.
func (s *session) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	return s.Session.Probe(choosing(ctx, named), call)
}

// Refund leaves out a transaction that is too cold, unless it is agreed.
func (s *session) Refund(ctx context.Context, tx []byte, wei uint64, agreed bool) (engine.TxResult, error) {
	if !agreed {
		ctx = choosing(ctx, named)
	}
	return s.Session.Refund(ctx, tx, wei, agreed)
}
