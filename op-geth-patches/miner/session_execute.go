// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package miner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
)

// recoverAhead is the length of a list from which on its senders are recovered in parallel.
const recoverAhead = 8

// Execute runs transactions in order, up to the first that cannot be included. The
// result of that one is the last, and has Err set. A transaction that reverts is
// included, as in any block.
//
// With atomic, the first transaction that fails or cannot be included undoes the whole
// list. Its result is the last, and has Err set (ErrTxFailed if it ran).
//
// So the whole list is in the block if the last result's Err is nil. Otherwise all but
// the last are, or with atomic none. The returned error is about the session, not about
// a transaction.
//
// Execute only applies the protocol's limits. Include also applies those of this node,
// which are for transactions that it chooses itself.
func (s *Session) Execute(ctx context.Context, txs []*types.Transaction, atomic bool) ([]SessionResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return nil, err
	}
	defer s.miner.intake.yield()()
	return s.executeAll(ctx, txs, atomic)
}

func (s *Session) executeAll(ctx context.Context, txs []*types.Transaction, atomic bool) ([]SessionResult, error) {
	txs = s.pooled(txs)
	s.env.expect(txs)
	if len(txs) >= recoverAhead {
		core.SenderCacher().Recover(s.env.signer, txs) // costs more than running a transfer
		defer sizeAhead(txs)()
	}
	s.env.evm.Config.OnResult = func(data []byte, err error) { s.output, s.vmErr = data, err }
	defer func() { s.env.evm.Config.OnResult = nil }()

	if !atomic {
		return s.executeUntilError(ctx, txs, false)
	}
	before, err := s.push()
	if err != nil {
		return nil, err
	}
	results, err := s.executeUntilError(ctx, txs, true)
	if err != nil {
		s.rollback(before.id)
		return results, err
	}
	if n := len(results); n > 0 && results[n-1].Err != nil {
		return results, s.rollback(before.id)
	}
	return results, s.release(before.id)
}

// sizeAhead compresses transactions for their L1 fee on another processor, until stop returns. That is most of the
// time for large ones. It begins with the last, so that it and the execution do no transaction twice before they meet.
func sizeAhead(txs []*types.Transaction) (stop func()) {
	var stopped atomic.Bool
	var done sync.WaitGroup
	done.Add(1)
	go func() {
		defer done.Done()
		for i := len(txs) - 1; i >= 0 && !stopped.Load(); i-- {
			txs[i].RollupCostData()
		}
	}()
	return func() { stopped.Store(true); done.Wait() }
}

// executeUntilError runs transactions up to the first whose result has an error. With mustSucceed, a
// transaction that has failed has one.
func (s *Session) executeUntilError(ctx context.Context, txs []*types.Transaction, mustSucceed bool) ([]SessionResult, error) {
	results := make([]SessionResult, 0, len(txs))
	for _, tx := range txs {
		res, err := s.execute(ctx, tx)
		if err != nil {
			return results, err
		}
		if mustSucceed && res.Err == nil && res.Receipt.Status == types.ReceiptStatusFailed {
			res.Err = fmt.Errorf("%w: %v", ErrTxFailed, s.vmErr)
		}
		results = append(results, res)
		if res.Err != nil {
			break
		}
	}
	return results, nil
}

// pooled replaces transactions by the pool's own copies, as far as it has them. The pool of a follower has
// most of them by gossip. Its copies have cached the sender, whose recovery costs more than running a
// transfer, and the size for L1's fee.
//
// Copies with a condition (eth_sendRawTransactionConditional) are not used. The hash does not cover the
// condition, and it is not part of what the operators have agreed on.
func (s *Session) pooled(txs []*types.Transaction) []*types.Transaction {
	out := make([]*types.Transaction, len(txs))
	for i, tx := range txs {
		out[i] = tx
		if p := s.miner.txpool.Get(tx.Hash()); p != nil && p.Conditional() == nil {
			out[i] = p
		}
	}
	return out
}

// execute runs one transaction. The error is the session's.
func (s *Session) execute(ctx context.Context, tx *types.Transaction) (SessionResult, error) {
	if err := ctx.Err(); err != nil {
		return SessionResult{}, err
	}
	res := SessionResult{Tx: tx}
	switch tooLarge := s.checkSize(tx); {
	case tx.Type() == types.BlobTxType || tx.Type() == types.PostExecTxType || tx.IsDepositTx():
		res.Err = fmt.Errorf("%w: type %d", ErrTxType, tx.Type())
	case tooLarge != nil:
		res.Err = tooLarge
	default:
		s.output, s.vmErr = nil, nil
		trace := callTrace{maxCalls: maxTraceCalls, maxBytes: maxTraceBytes}
		if ctx.Value(tracedKey{}) != nil {
			defer func(before *tracing.Hooks) { s.env.evm.Config.Tracer = before }(s.env.evm.Config.Tracer)
			s.env.evm.Config.Tracer = trace.hooks()
		}
		res.Receipt, res.Err = s.apply(ctx, tx)
		if res.Err != nil {
			break
		}
		res.ReturnData = s.output
		res.Trace = trace.root
		res.Halt = haltOf(s.vmErr)
	}
	return res, s.broken
}

// haltOf is SessionResult.Halt for an error of the EVM.
func haltOf(err error) string {
	if err == nil || errors.Is(err, vm.ErrExecutionReverted) {
		return ""
	}
	return err.Error()
}

// checkSize fails if the block has no room for a transaction's bytes.
func (s *Session) checkSize(tx *types.Transaction) error {
	if !s.env.txFitsSize(tx) {
		return fmt.Errorf("%w: %d bytes used", ErrBlockSize, s.env.size)
	}
	return nil
}

// footprint returns a transaction's DA footprint. It fails if the block has no room for that.
func (s *Session) footprint(tx *types.Transaction) (uint64, error) {
	if !s.jovian || tx.IsDepositTx() || tx.Type() == types.PostExecTxType {
		return 0, nil
	}
	header := s.env.header
	footprint := tx.RollupCostData().EstimatedDASize().Uint64() * uint64(s.env.daFootprintGasScalar)
	if *header.BlobGasUsed+footprint > header.GasLimit {
		return 0, fmt.Errorf("%w: %d used, transaction has %d, limit %d", ErrDAFootprint, *header.BlobGasUsed, footprint, header.GasLimit)
	}
	return footprint, nil
}

// apply runs one transaction and updates every counter of the environment. If the
// transaction cannot be included, nothing changes.
func (s *Session) apply(ctx context.Context, tx *types.Transaction) (*types.Receipt, error) {
	env := s.env
	footprint, err := s.footprint(tx)
	if err != nil {
		return nil, err
	}
	env.state.SetTxContext(tx.Hash(), env.tcount)
	// noTxs switches the failsafe off, which is for transactions of the pool. The caller has
	// checked the messages that this one executes, or follows an agreement.
	before := env.noTxs
	env.noTxs = true
	err = s.miner.commitTransaction(ctx, env, tx)
	env.noTxs = before
	s.checkState()
	if err != nil {
		return nil, err
	}
	if s.jovian {
		// The stock builder only does this for transactions of the pool.
		*env.header.BlobGasUsed += footprint
	}
	return env.receipts[len(env.receipts)-1], nil
}

// applyInSession is applyTransaction for a session's block.
func (miner *Miner) applyInSession(env *environment, tx *types.Transaction) (*types.Receipt, error) {
	a := &application{env: env, tx: tx, gas: env.gasPool.Snapshot()}
	if err := miner.applyOnState(a); err != nil {
		return nil, err
	}
	if a.invalid != nil {
		a.revert()
		return nil, a.invalid
	}
	env.header.GasUsed = env.gasPool.Used()
	if env.applied != nil {
		env.applied()
	}
	return a.receipt, nil
}

// application is the run of a transaction, which can be reverted and repeated.
type application struct {
	env *environment
	tx  *types.Transaction

	// Before it:
	gas   *core.GasPool
	state int

	// After it:
	receipt *types.Receipt
	invalid error
}

func (a *application) apply() {
	a.state = a.env.state.Snapshot()
	a.receipt, a.invalid = a.env.run(a.tx)
}

func (a *application) revert() {
	a.env.state.RevertToSnapshot(a.state)
	a.env.gasPool.Set(a.gas)
}

// run leaves the receipt without a block hash. The stock builder hashes the unfinished header for each transaction.
func (env *environment) run(tx *types.Transaction) (*types.Receipt, error) {
	header := env.header
	msg, err := core.TransactionToMessage(tx, env.signer, header.BaseFee)
	if err != nil {
		return nil, err
	}
	return core.ApplyTransactionWithEVM(msg, env.gasPool, env.state, header.Number, common.Hash{}, header.Time, tx, env.evm)
}
