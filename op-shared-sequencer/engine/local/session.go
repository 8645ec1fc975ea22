// Package local has blocks under construction in this process: an engine.Session on a session of op-geth's miner.
package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/recovered"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Host is the engine of a session.
type Host interface {
	Chain() sequence.ChainID
	// Enter begins a call. Unless it fails, the caller has to call leave.
	Enter(ctx context.Context) (leave func(), err error)
	// Wrap adds the chain and what was done to an error.
	Wrap(what string, err error) error
	// Seal ends the session with a block.
	Seal(ctx context.Context, s *Session) (*eth.ExecutionPayloadEnvelope, error)
	// Ended says that the session has ended.
	Ended(s *Session)
}

// Purpose says whose transactions a call runs.
type Purpose int

const (
	Obliged   Purpose = iota // agreed or forced ones, or none; or voters have to repeat the attempt
	Named                    // the caller's choice, which may be left out
	FromPool                 // a fill's choice
	Stateless                // the call runs none, and reads no state
)

// PurposeHost is a Host that treats calls by their purpose. EnterFor takes the place of Enter.
type PurposeHost interface {
	Host
	EnterFor(ctx context.Context, p Purpose) (leave func(), err error)
}

// Session is an engine.Session on a session of op-geth's miner.
type Session struct {
	Miner  *miner.Session
	host   Host
	forced []engine.TxResult
	header engine.Header
}

var _ engine.Session = (*Session)(nil)

func (s *Session) Forced() []engine.TxResult { return s.forced }
func (s *Session) Header() engine.Header     { return s.header }

// toResults converts the results of the transactions raw.
func toResults(results []miner.SessionResult, raw [][]byte) []engine.TxResult {
	out := make([]engine.TxResult, len(results))
	for i, r := range results {
		out[i] = engine.TxResult{Hash: r.Tx.Hash(), Raw: raw[i], ReturnData: r.ReturnData, Halt: r.Halt, RollupFee: r.RollupFee, Err: r.Err}
		if r.Trace != nil {
			out[i].Trace, _ = json.Marshal(r.Trace) // all its values have an encoding
		}
		if r.Receipt != nil {
			out[i].Status, out[i].GasUsed, out[i].Logs = r.Receipt.Status, r.Receipt.GasUsed, r.Receipt.Logs
			out[i].DepositNonce, out[i].DepositVersion = r.Receipt.DepositNonce, r.Receipt.DepositReceiptVersion
			out[i].GasRefund = r.Receipt.OpGasRefund
		}
	}
	return out
}

func (s *Session) enter(ctx context.Context, what string) (leave func(), err error) {
	return s.enterFor(ctx, what, Obliged)
}

// enterFor begins a call. A session of a node that has stopped is closed.
func (s *Session) enterFor(ctx context.Context, what string, p Purpose) (leave func(), err error) {
	if host, ok := s.host.(PurposeHost); ok {
		leave, err = host.EnterFor(ctx, p)
	} else {
		leave, err = s.host.Enter(ctx)
	}
	if errors.Is(err, engine.ErrUnavailable) {
		err = fmt.Errorf("%w: %w", engine.ErrSessionClosed, err)
	}
	return leave, s.wrap(what, err)
}

func (s *Session) wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return s.host.Wrap(fmt.Sprintf("block %d: %s", s.header.Number, what), Kind(err))
}

// end closes the session after an error that may have left the block changed.
func (s *Session) end(what string, err error) error {
	s.Miner.Discard()
	s.host.Ended(s)
	if err = Kind(err); !errors.Is(err, engine.ErrSessionClosed) {
		err = fmt.Errorf("%w: %w", engine.ErrSessionClosed, err)
	}
	return s.wrap(what, err)
}

func decode(raw []byte) (*types.Transaction, error) {
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		return nil, err
	}
	recovered.Recall(tx)
	return tx, nil
}

func (s *Session) Execute(ctx context.Context, raw [][]byte, atomic bool) ([]engine.TxResult, error) {
	const what = "execute"
	if len(raw) == 0 {
		return nil, nil
	}
	leave, err := s.enter(ctx, what)
	if err != nil {
		return nil, err
	}
	defer leave()

	txs := make([]*types.Transaction, 0, len(raw))
	var malformed error // of the transaction after txs
	for _, b := range raw {
		var tx *types.Transaction
		if tx, malformed = decode(b); malformed != nil {
			break
		}
		txs = append(txs, tx)
	}
	var before uint64
	if atomic && malformed != nil {
		if before, err = s.Miner.Savepoint(); err != nil {
			return nil, s.wrap(what, err)
		}
	}
	results, err := s.Miner.Execute(ctx, txs, atomic)
	if err != nil {
		return nil, s.end(what, err)
	}
	out := toResults(results, raw)
	if malformed == nil {
		return out, nil
	}
	if !engine.Failed(out) {
		out = append(out, engine.MalformedTx(raw[len(txs)], malformed))
	}
	if atomic {
		if err := s.Miner.Rollback(before); err != nil {
			return nil, s.end(what, err)
		}
	}
	return out, nil
}

func (s *Session) Include(ctx context.Context, raw []byte) (engine.TxResult, error) {
	return s.one(traced(ctx), "include", Named, raw, s.Miner.Include)
}

func (s *Session) Refund(ctx context.Context, raw []byte, wei uint64, agreed bool) (engine.TxResult, error) {
	purpose := Obliged
	if !agreed {
		ctx, purpose = traced(ctx), Named
	}
	return s.one(ctx, "refund", purpose, raw, func(ctx context.Context, tx *types.Transaction) (miner.SessionResult, error) {
		return s.Miner.Refund(ctx, tx, wei, agreed)
	})
}

// traced passes engine.Traced on to the miner.
func traced(ctx context.Context) context.Context {
	if engine.IsTraced(ctx) {
		return miner.Traced(ctx)
	}
	return ctx
}

// one runs one transaction.
func (s *Session) one(ctx context.Context, what string, p Purpose, raw []byte, run func(context.Context, *types.Transaction) (miner.SessionResult, error)) (engine.TxResult, error) {
	leave, err := s.enterFor(ctx, what, p)
	if err != nil {
		return engine.TxResult{}, err
	}
	defer leave()
	tx, err := decode(raw)
	if err != nil {
		return engine.MalformedTx(raw, err), nil
	}
	result, err := run(ctx, tx)
	if err != nil {
		return engine.TxResult{}, s.end(what, err)
	}
	return toResults([]miner.SessionResult{result}, [][]byte{raw})[0], nil
}

func (s *Session) Fill(ctx context.Context, opts engine.FillOptions) ([]engine.TxResult, *engine.Savepoint, error) {
	const what = "fill"
	leave, err := s.enterFor(ctx, what, FromPool)
	if err != nil {
		return nil, nil, err
	}
	defer leave()
	order, err := miner.ParseOrder(string(opts.Order))
	if err != nil {
		return nil, nil, s.wrap(what, err)
	}
	results, savepoint, err := s.Miner.Fill(ctx, miner.FillOptions{
		Order: order, MaxGas: opts.MaxGas, MaxBytes: opts.MaxBytes,
		EnoughGas: opts.Target.Gas, MinTime: opts.Target.MinTime, MaxTime: opts.Longest(), MinRun: opts.MinRun, Patience: opts.Patience,
		Interop: opts.Interop, Skip: miner.AnyOf(opts.Skip), Reject: miner.AnyOf(opts.Reject), Progress: opts.Progress,
	})
	if errors.Is(err, miner.ErrPoolBehind) {
		return nil, nil, s.wrap(what, err)
	}
	if err != nil {
		return nil, nil, s.end(what, err)
	}
	raw := make([][]byte, len(results))
	for i, r := range results {
		if raw[i], err = r.Tx.MarshalBinary(); err != nil {
			return nil, nil, s.end(what, fmt.Errorf("transaction %s: %w", r.Tx.Hash(), err))
		}
	}
	return toResults(results, raw), (*engine.Savepoint)(savepoint), nil
}

func (s *Session) Savepoint(ctx context.Context) (engine.Savepoint, error) {
	const what = "savepoint"
	leave, err := s.enter(ctx, what)
	if err != nil {
		return 0, err
	}
	defer leave()
	id, err := s.Miner.Savepoint()
	return engine.Savepoint(id), s.wrap(what, err)
}

func (s *Session) Rollback(ctx context.Context, p engine.Savepoint) error {
	const what = "rollback"
	leave, err := s.enter(ctx, what)
	if err != nil {
		return err
	}
	defer leave()
	return s.wrap(what, s.Miner.Rollback(uint64(p)))
}

func (s *Session) Release(ctx context.Context, p engine.Savepoint) error {
	const what = "release"
	leave, err := s.enter(ctx, what)
	if err != nil {
		return err
	}
	defer leave()
	return s.wrap(what, s.Miner.Release(uint64(p)))
}

func (s *Session) Account(ctx context.Context, addr common.Address) (engine.Account, error) {
	const what = "account"
	leave, err := s.enter(ctx, what)
	if err != nil {
		return engine.Account{}, err
	}
	defer leave()
	nonce, balance, err := s.Miner.Account(addr)
	if err != nil {
		return engine.Account{}, s.wrap(what, err)
	}
	code, err := s.Miner.CodeHash(addr)
	if err != nil {
		return engine.Account{}, s.wrap(what, err)
	}
	return engine.Account{Nonce: nonce, Balance: balance.ToBig(), CodeHash: code}, nil
}

func (s *Session) Check(ctx context.Context, cond *types.TransactionConditional) error {
	const what = "check a condition"
	leave, err := s.enter(ctx, what)
	if err != nil {
		return err
	}
	defer leave()
	return s.wrap(what, s.Miner.Check(cond))
}

// resultAttempts bounds how often Result reads again because another call has changed the block meanwhile.
const resultAttempts = 100

func (s *Session) Result(ctx context.Context) (sequence.Result, error) {
	const what = "result"
	leave, err := s.enter(ctx, what)
	if err != nil {
		return sequence.Result{}, err
	}
	defer leave()
	for range resultAttempts {
		before, err := s.Miner.Status()
		if err != nil {
			return sequence.Result{}, s.wrap(what, err)
		}
		gas, root, err := s.Miner.Commitment()
		if err != nil {
			return sequence.Result{}, s.wrap(what, err)
		}
		after, err := s.Miner.Status()
		if err != nil {
			return sequence.Result{}, s.wrap(what, err)
		}
		if before.TxCount == after.TxCount && before.GasUsed == after.GasUsed && after.GasUsed == gas {
			return sequence.Result{
				Chain:        s.host.Chain(),
				Transactions: uint64(after.TxCount),
				GasUsed:      gas,
				ReceiptsRoot: root,
			}, nil
		}
	}
	return sequence.Result{}, s.wrap(what, fmt.Errorf("the block changed during each of %d attempts to read it", resultAttempts))
}

func (s *Session) Publish(ctx context.Context, txs uint64) error {
	const what = "publish"
	leave, err := s.enterFor(ctx, what, Stateless)
	if err != nil {
		return err
	}
	defer leave()
	err = s.Miner.Publish(int(min(txs, math.MaxInt32)))
	if errors.Is(err, miner.ErrNoCut) {
		err = fmt.Errorf("%w: %w", engine.ErrNotFound, err)
	}
	return s.wrap(what, err)
}

func (s *Session) Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error) {
	const what = "seal"
	leave, err := s.enter(ctx, what)
	if err != nil {
		return nil, err
	}
	defer leave()
	payload, err := s.host.Seal(ctx, s)
	if err != nil {
		return nil, s.end(what, err)
	}
	s.host.Ended(s)
	return payload, nil
}

func (s *Session) Discard(context.Context) error {
	s.Miner.Discard()
	s.host.Ended(s)
	return nil
}
