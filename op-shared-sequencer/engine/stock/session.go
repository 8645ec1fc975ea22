package stock

import (
	"context"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// session is a block under construction.
type session struct {
	*local.Session
	atonce.Includer[engine.TxResult]
	e    *Engine
	host *host
}

// host is the engine of one session. Calls run one after the other, and read the state within their contexts.
type host struct {
	*Engine
	runner *runner
	stated sequence.Seal // by the leader; zero: this operator leads

	batches atonce.Func[engine.TxResult]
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

func (h *host) ServeBatches(f atonce.Func[engine.TxResult]) { h.batches = f }

func (h *host) Seal(ctx context.Context, s *local.Session) (*eth.ExecutionPayloadEnvelope, error) {
	return h.seal(ctx, s, h.stated)
}

// SealAs implements engine.SealChecker.
func (s *session) SealAs(ctx context.Context, stated sequence.Seal) (*eth.ExecutionPayloadEnvelope, error) {
	s.host.stated = stated
	return s.Seal(ctx)
}

// manyTxs is from how many transactions on it costs more to recover their senders than to poll the client, which knows them.
const manyTxs = 32

func (s *session) Execute(ctx context.Context, txs [][]byte, atomic bool) ([]engine.TxResult, error) {
	if len(txs) >= manyTxs {
		s.e.news.await(ctx, newsWait/5)
	}
	return s.Session.Execute(ctx, txs, atomic)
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
	wait, began := newsWait, time.Now()
	if opts.MaxTime > 0 {
		wait = min(wait, opts.MaxTime/3)
	}
	if !s.e.news.idle.Load() {
		s.e.news.await(ctx, wait)
	}
	if txs := s.e.unread.list(); !worthReading(txs) {
		s.e.read(ctx, func(sc *scout) { sc.noteParties(s.e.mirror.signer, txs) })
	}
	if longest := opts.Longest(); longest > 0 {
		spent := time.Since(began)
		opts.Target.MinTime -= spent
		opts.Patience -= spent
		opts.Target.MaxTime = max(longest-spent, longest/2)
		end := time.Now().Add(opts.Target.MaxTime)
		ctx = engine.Hurried(ctx, func() bool { return time.Now().After(end) })
	}
	return s.Session.Fill(ctx, opts)
}
