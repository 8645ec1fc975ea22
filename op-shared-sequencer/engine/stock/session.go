package stock

import (
	"context"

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
	reader *reader
}

// Enter begins a call of the session.
func (h *host) Enter(ctx context.Context) (leave func(), err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if ctx.Value(atOnce{}) != nil {
		return func() {}, nil
	}
	return h.reader.enter(ctx)
}

// atOnce marks calls that do not wait for others, and do not read the state.
type atOnce struct{}

func (s *session) Publish(ctx context.Context, txs uint64) error {
	return s.Session.Publish(context.WithValue(ctx, atOnce{}, true), txs)
}

// Result pins the state that the session runs on.
func (s *session) Result(ctx context.Context) (sequence.Result, error) {
	if r, ok := s.Miner.Reader().(*reader); ok {
		r.layer.pinned.Store(true)
	}
	return s.Session.Result(ctx)
}

// Fill reads first what is left to read: then the block needs one call for all of them, not one for each.
func (s *session) Fill(ctx context.Context, opts engine.FillOptions) ([]engine.TxResult, *engine.Savepoint, error) {
	s.e.readUnread(ctx)
	return s.Session.Fill(ctx, opts)
}

// Execute reads first who receives: other operators choose transactions that were not seen here.
func (s *session) Execute(ctx context.Context, txs [][]byte, atomic bool) ([]engine.TxResult, error) {
	if len(txs) > 1 {
		s.e.readReceivers(ctx, txs)
	}
	return s.Session.Execute(ctx, txs, atomic)
}
