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

func (h *host) Enter(ctx context.Context) (func(), error) { return h.EnterFor(ctx, local.Obliged) }

// EnterFor begins a call of the session. Unless it is obliged to, it leaves out what is too cold.
func (h *host) EnterFor(ctx context.Context, p local.Purpose) (leave func(), err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if p == local.Stateless { // it need not wait for the others
		return func() {}, nil
	}
	leave, err = h.runner.enter(ctx)
	if err == nil {
		h.runner.purpose = p
		h.runner.Expect(nil) // a fill announces nothing
	}
	return leave, err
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
	return s.Session.Fill(ctx, opts)
}
