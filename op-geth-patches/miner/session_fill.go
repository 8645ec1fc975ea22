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
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"
)

// FillOptions bound a Fill. Zero values mean no bound.
type FillOptions struct {
	MaxGas  uint64                        // gas the transactions may use together
	MaxTime time.Duration                 // including the wait for the pool
	Skip    func(*types.Transaction) bool // keeps a transaction, and its sender's later ones, out
	// Interop also takes interop transactions. A caller that sets it checks the messages
	// that they execute, and rolls back the transactions whose messages are invalid.
	Interop bool
	// Reject is like Skip, and the pool drops the transaction when it is next reset.
	Reject func(*types.Transaction) bool
	Order  Order // nil: Priority
	// MaxBytes bounds the encoded transactions together. The fill ends at the first that does not fit.
	MaxBytes uint64
	// EnoughGas ends the fill once its transactions have used so much, and MinTime has passed. Unlike MaxGas, it never passes
	// over a large transaction in favour of smaller ones.
	EnoughGas uint64
	MinTime   time.Duration
	// MinRun is how long the fill goes on after its first transaction, whatever MaxTime and EnoughGas say. Until then it may
	// take Patience in all. With a full pool and a busy processor, MaxTime can pass before the pool has even been read.
	MinRun, Patience time.Duration
	// Progress receives now and then the encoded transactions that a long fill has added since the last call. Optional.
	Progress func(txs [][]byte)
}

// AnyOf is a condition for FillOptions that is true for the transactions with these hashes. It is
// nil if there are none.
func AnyOf(hashes []common.Hash) func(*types.Transaction) bool {
	if len(hashes) == 0 {
		return nil
	}
	set := make(map[common.Hash]struct{}, len(hashes))
	for _, h := range hashes {
		set[h] = struct{}{}
	}
	return func(tx *types.Transaction) bool { _, ok := set[tx.Hash()]; return ok }
}

const (
	// poolWait bounds the wait for the pool of a Fill without MaxTime. A reset to a
	// new head takes some tens of milliseconds.
	poolWait = time.Second

	// poolPoll is the interval at which a Fill checks whether the pool has reached the parent.
	poolPoll = time.Millisecond

	never time.Duration = math.MaxInt64
)

// Fill adds transactions from the pool in the order of o.Order, by default the stock
// builder's. It leaves out blob transactions, the transactions of o.Skip and o.Reject, and
// interop transactions unless o.Interop is set. A session opened with NoTxPool takes nothing.
//
// If any of the new transactions may execute messages, Fill also returns a savepoint from
// before all of them, so that the caller can roll back the ones that are invalid.
//
// Fill first waits until the pool has been reset to the session's parent. It fails with
// ErrPoolBehind if that does not happen in time. After that, running out of time, an
// Interrupt and the end of ctx end the filling without an error.
func (s *Session) Fill(ctx context.Context, o FillOptions) (results []SessionResult, savepoint *uint64, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return nil, nil, err
	}
	defer s.miner.intake.yield()()
	signal, done := s.newSignal(ctx)
	defer done()
	defer s.endWhenDue(signal, o)()
	if s.params.noTxs {
		return nil, nil, nil
	}
	if err := s.awaitPool(signal, o.longest()); err != nil {
		return nil, nil, err
	}
	before, err := s.push()
	if err != nil {
		return nil, nil, err
	}
	start := len(s.env.txs)
	err = s.fill(ctx, signal, o)
	s.checkState()
	if s.broken != nil {
		return nil, nil, s.broken
	}
	results = make([]SessionResult, 0, len(s.env.txs)-start)
	for i, tx := range s.env.txs[start:] {
		results = append(results, SessionResult{Tx: tx, Receipt: s.env.receipts[start+i]})
	}
	if slices.ContainsFunc(results, mayExecute) {
		return results, &before.id, err
	}
	return results, nil, errors.Join(err, s.release(before.id))
}

// Interrupt ends the running Fill, or the next one if none is running.
func (s *Session) Interrupt() {
	s.intrMu.Lock()
	defer s.intrMu.Unlock()
	if s.running != nil {
		s.running.Store(commitInterruptResolve)
	} else {
		s.interrupted = true
	}
}

// newSignal makes the interrupt signal of a Fill. Each has its own, so that a late timer of
// one Fill does not end the next.
func (s *Session) newSignal(ctx context.Context) (*atomic.Int32, func()) {
	signal := new(atomic.Int32)
	s.intrMu.Lock()
	s.running = signal
	if s.interrupted {
		signal.Store(commitInterruptResolve)
		s.interrupted = false
	}
	s.intrMu.Unlock()

	stop := context.AfterFunc(ctx, func() { signal.Store(commitInterruptTimeout) })
	return signal, func() {
		stop()
		s.intrMu.Lock()
		s.running = nil
		s.intrMu.Unlock()
	}
}

// longest is how long a fill may take that has not run a transaction yet. 0: no bound.
func (o *FillOptions) longest() time.Duration {
	if o.MaxTime <= 0 {
		return 0
	}
	return max(o.MaxTime, o.Patience)
}

// endWhenDue ends a fill by its gas and its time, until stop is called. It checks both after each transaction: in a busy
// process, the goroutine of a timer runs late.
func (s *Session) endWhenDue(signal *atomic.Int32, o FillOptions) (stop func()) {
	env := s.env
	began, before := time.Now(), env.gasPool.CumulativeUsed()
	timer := time.AfterFunc(cmp.Or(o.longest(), never), func() { signal.Store(commitInterruptTimeout) })
	minTime, maxTime, first := o.MinTime, cmp.Or(o.MaxTime, never), true
	env.applied = func() {
		took, gas := time.Since(began), env.gasPool.CumulativeUsed()-before
		if first {
			least := min(took+o.MinRun, o.Patience)
			minTime, maxTime, first = max(minTime, least), max(maxTime, least), false
			timer.Reset(maxTime - took)
		}
		hasEnough := o.EnoughGas > 0 && gas >= o.EnoughGas && took >= minTime
		if hasEnough || took >= maxTime {
			signal.Store(commitInterruptResolve)
		}
	}
	return func() {
		timer.Stop()
		env.applied = nil
	}
}

// awaitPool waits until the pool has been reset to the parent. Before that it offers
// transactions that the parent has, and not yet those that the parent has made executable.
func (s *Session) awaitPool(signal *atomic.Int32, maxTime time.Duration) error {
	if s.miner.txpool.AtHead(s.env.header.ParentHash) {
		return nil
	}
	if maxTime <= 0 {
		maxTime = poolWait
	}
	deadline := time.NewTimer(maxTime)
	defer deadline.Stop()
	tick := time.NewTicker(poolPoll)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-deadline.C:
			return fmt.Errorf("%w: parent %s, waited %v", ErrPoolBehind, s.env.header.ParentHash, maxTime)
		}
		if s.miner.txpool.AtHead(s.env.header.ParentHash) {
			return nil
		}
		if signal.Load() != commitInterruptNone {
			return fmt.Errorf("%w: parent %s, interrupted", ErrPoolBehind, s.env.header.ParentHash)
		}
	}
}

// fill does what fillTransactions does, with a budget of gas and bytes, without blob transactions, and
// without those that o excludes.
func (s *Session) fill(ctx context.Context, signal *atomic.Int32, o FillOptions) error {
	env := s.env
	config, prio := s.miner.policy()

	budget := env.gasPool.Gas()
	if o.MaxGas != 0 {
		budget = min(budget, o.MaxGas)
	}
	if ceil := config.EffectiveGasCeil; ceil != 0 {
		budget = min(budget, ceil-min(ceil, s.gasRun()))
	}
	// The gas above the budget is not available to the pool's transactions.
	reserve := env.gasPool.Gas() - budget
	if err := env.gasPool.SubGas(reserve); err != nil {
		return err
	}
	defer func() {
		env.gasPool.ReturnGas(reserve, 0) // cannot overflow: it was just taken out
		env.header.GasUsed = env.gasPool.Used()
	}()
	// Likewise the bytes: the block counts as that much fuller.
	const maxSize = params.MaxBlockSize - maxBlockSizeBufferZone - 1
	if room := maxSize - min(env.size, maxSize); o.MaxBytes != 0 && o.MaxBytes < room {
		env.size += room - o.MaxBytes
		defer func() { env.size -= room - o.MaxBytes }()
	}
	report := s.newReporter(o.Progress)
	defer s.progress.Store(nil)
	for _, pending := range s.offered(config, prio, o) {
		err := s.commitInSlices(ctx, config, pending, signal, report)
		if errors.Is(err, errBlockInterruptedByTimeout) || errors.Is(err, errBlockInterruptedByResolve) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// offered returns the pool's transactions that a fill may take, in the groups of its order. No group is empty.
func (s *Session) offered(config Config, prio []common.Address, o FillOptions) []senders {
	env := s.env
	filter := txpool.PendingFilter{
		MinTip:      uint256.MustFromBig(config.GasPrice),
		MaxDATxSize: config.MaxDATxSize,
	}
	if env.header.BaseFee != nil {
		filter.BaseFee = uint256.MustFromBig(env.header.BaseFee)
	}
	if c := s.miner.chainConfig; c.IsOsaka(env.header.Number, env.header.Time) || c.IsOptimismKarst(env.header.Time) {
		filter.GasLimitCap = params.MaxTxGas // EIP-7825
	}
	normal, _ := s.miner.txpool.Pending(filter)
	for from, list := range normal {
		if n := o.admitted(list); n == 0 {
			delete(normal, from)
		} else {
			normal[from] = list[:n]
		}
	}
	if o.Order == nil {
		o.Order = Priority
	}
	return slices.DeleteFunc(o.Order.groups(normal, prio), func(group senders) bool { return len(group) == 0 })
}

// fillMiner returns a copy of the miner with the given configuration, for
// commitTransactions, which reads the configuration without its lock. It also counts the DA
// size from zero in each call, so the limit for the block is reduced by what the block has.
func (s *Session) fillMiner(config Config) *Miner {
	if config.MaxDABlockSize != nil {
		left := new(big.Int).Sub(config.MaxDABlockSize, s.daSize())
		if left.Sign() < 0 {
			left.SetUint64(0)
		}
		config.MaxDABlockSize = left
	}
	m := s.miner
	return &Miner{
		backend: m.backend, config: &config, chainConfig: m.chainConfig,
		engine: m.engine, txpool: m.txpool, chain: m.chain,
	}
}

// admitted counts a sender's transactions up to the first that is left out. Those after it
// cannot run without its nonce.
func (o *FillOptions) admitted(list []*txpool.LazyTransaction) int {
	for i, lazy := range list {
		tx := lazy.Resolve()
		if tx != nil && o.Reject != nil && o.Reject(tx) {
			tx.SetRejected()
			return i
		}
		if tx == nil || o.leavesOut(tx) {
			return i
		}
	}
	return len(list)
}

// leavesOut says whether a fill passes over a transaction, which stays in the pool.
func (o *FillOptions) leavesOut(tx *types.Transaction) bool {
	switch {
	case tx.Type() == types.BlobTxType:
		return true
	case !o.Interop && isInterop(tx):
		return true
	default:
		return o.Skip != nil && o.Skip(tx)
	}
}

// isInterop says whether the transaction declares that it executes messages, by having
// CrossL2Inbox in its access list.
func isInterop(tx *types.Transaction) bool {
	for _, entry := range tx.AccessList() {
		if entry.Address == params.InteropCrossL2InboxAddress {
			return true
		}
	}
	return false
}

// mayExecute says whether the transaction declares that it executes messages, or has executed one.
func mayExecute(r SessionResult) bool {
	return isInterop(r.Tx) || slices.ContainsFunc(r.Receipt.Logs, func(l *types.Log) bool { return l.Address == params.InteropCrossL2InboxAddress })
}
