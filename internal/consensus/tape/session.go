package tape

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	_ engine.Session      = (*Tape)(nil)
	_ engine.SealChecker  = (*Tape)(nil)
	_ engine.MarketReader = (*Tape)(nil)
)

// These four do not depend on the session's position.

func (t *Tape) Forced() []engine.TxResult                     { return t.session.Forced() }
func (t *Tape) Header() engine.Header                         { return t.session.Header() }
func (t *Tape) Discard(ctx context.Context) error             { return t.session.Discard(ctx) }
func (t *Tape) Publish(ctx context.Context, txs uint64) error { return t.session.Publish(ctx, txs) }

func (t *Tape) Execute(ctx context.Context, txs [][]byte, atomic bool) ([]engine.TxResult, error) {
	if atomic {
		return answer(t, call{method: "execute all", args: txs}, func() ([]engine.TxResult, error) { return t.session.Execute(ctx, txs, true) })
	}
	const method = "execute"
	results := make([]engine.TxResult, 0, len(txs))
	for len(txs) > 0 && t.Ahead() && !engine.Failed(results) {
		result, err := play[engine.TxResult](t, call{method: method, tx: txs[0]})
		if err != nil {
			return nil, err
		}
		results = append(results, result)
		txs = txs[1:]
	}
	if len(txs) == 0 || engine.Failed(results) {
		return results, nil
	}
	fresh, err := t.session.Execute(ctx, txs, false)
	if err != nil {
		t.record(entry{call{method: method, tx: txs[0]}, engine.TxResult{}, err})
		return nil, err
	}
	for i := range min(len(fresh), len(txs)) {
		t.record(entry{call{method: method, tx: txs[i]}, fresh[i], nil})
	}
	return append(results, fresh...), nil
}

func (t *Tape) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	return answer(t, call{method: "include", tx: tx}, func() (engine.TxResult, error) { return t.session.Include(ctx, tx) })
}

func (t *Tape) Refund(ctx context.Context, tx []byte, wei uint64, agreed bool) (engine.TxResult, error) {
	c := call{method: "refund", tx: tx, args: []any{wei, agreed}}
	return answer(t, c, func() (engine.TxResult, error) { return t.session.Refund(ctx, tx, wei, agreed) })
}

// Fill fails, as its answer depends on the mempool.
func (*Tape) Fill(context.Context, engine.FillOptions) ([]engine.TxResult, *engine.Savepoint, error) {
	return nil, nil, fmt.Errorf("a fill cannot be recorded: %w", errors.ErrUnsupported)
}

func (t *Tape) Savepoint(ctx context.Context) (engine.Savepoint, error) {
	first := !t.playing && len(t.unplayed) == 0
	point, err := answer(t, call{method: "savepoint"}, func() (engine.Savepoint, error) { return t.session.Savepoint(ctx) })
	if first && err == nil {
		t.start = &point
	}
	return point, err
}

// Rollback also takes back what the session has run ahead. It ends a recording.
func (t *Tape) Rollback(ctx context.Context, p engine.Savepoint) error {
	t.Rewind()
	if err := t.session.Rollback(ctx, p); err != nil {
		return err
	}
	t.unplayed = nil
	t.erased = t.start != nil && p == *t.start
	return nil
}

func (t *Tape) Release(ctx context.Context, p engine.Savepoint) error {
	return t.perform(call{method: "release", args: p}, func() error { return t.session.Release(ctx, p) })
}

func (t *Tape) Account(ctx context.Context, addr common.Address) (engine.Account, error) {
	return answer(t, call{method: "account", args: addr}, func() (engine.Account, error) { return t.session.Account(ctx, addr) })
}

func (t *Tape) Balances(ctx context.Context, since *engine.Savepoint) (map[common.Address]*uint256.Int, error) {
	c := call{method: "balances"}
	if since != nil {
		c.args = *since
	}
	return answer(t, c, func() (map[common.Address]*uint256.Int, error) { return t.session.Balances(ctx, since) })
}

func (t *Tape) Check(ctx context.Context, cond *types.TransactionConditional) error {
	return t.perform(call{method: "check", args: cond}, func() error { return t.session.Check(ctx, cond) })
}

func (t *Tape) Result(ctx context.Context) (sequence.Result, error) {
	return answer(t, call{method: "result"}, func() (sequence.Result, error) { return t.session.Result(ctx) })
}

// Market is not recorded, as its answer depends on the mempool. It changes nothing.
func (t *Tape) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	if t.Ahead() {
		t.diverged = true
		return nil, ErrDiverged
	}
	return engine.ReadMarket(ctx, t.session, opts)
}

func (t *Tape) Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error) {
	return t.SealAs(ctx, sequence.Seal{})
}

// SealAs is the same call whatever is stated, since that does not change its result.
func (t *Tape) SealAs(ctx context.Context, stated sequence.Seal) (*eth.ExecutionPayloadEnvelope, error) {
	return answer(t, call{method: "seal"}, func() (*eth.ExecutionPayloadEnvelope, error) { return engine.SealAs(ctx, t.session, stated) })
}
