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
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus/misc"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/trie"
	"github.com/holiman/uint256"
)

// Errors of sessions. Those about one transaction are in its SessionResult.
var (
	ErrUnknownParent          = errors.New("unknown parent block")
	ErrParentStateUnavailable = errors.New("state of the parent block is not available")
	ErrSessionAttributes      = errors.New("invalid session attributes")
	ErrSessionClosed          = errors.New("session is closed")
	ErrUnknownSavepoint       = errors.New("unknown savepoint")
	ErrPoolBehind             = errors.New("transaction pool is not at the session's parent")
	ErrCondition              = errors.New("condition does not hold")

	// Why a transaction was not included.
	ErrTxType      = errors.New("transaction type not taken in a session")
	ErrDAFootprint = errors.New("DA footprint would exceed the block gas limit")
	ErrDASize      = errors.New("DA size limit reached") // miner_setMaxDASize
	ErrBlockSize   = errors.New("block size limit reached")
	ErrTxFailed    = errors.New("transaction failed") // included anywhere but in an atomic list
)

// ForcedTxError says which of the attributes' transactions cannot be included. The
// attributes are then invalid as a whole.
type ForcedTxError struct {
	Index int
	Hash  common.Hash
	Err   error
}

func (e *ForcedTxError) Error() string {
	return fmt.Sprintf("forced transaction %d (%s): %v", e.Index, e.Hash, e.Err)
}

func (e *ForcedTxError) Unwrap() error { return e.Err }

// SessionResult is the outcome of one transaction. It does not change after it was
// returned. The receipt is complete except for the block hash, which is not known
// yet. Its log indices are those of the block, as long as the transaction is not
// rolled back.
type SessionResult struct {
	Tx         *types.Transaction
	Receipt    *types.Receipt // nil: not included
	ReturnData []byte         // output, or revert data; only from Execute
	Halt       string         // why the EVM ended it, such as "out of gas"; empty if it returned or reverted. Only from Execute
	Trace      *SessionCall   // see Traced; nil if it was not included
	RollupFee  *big.Int       // its L1 fee and operator fee, in wei; only from Include
	Err        error          // why it was not included; nil for an included one, reverted or not
}

// SessionStatus describes the block under construction.
type SessionStatus struct {
	Number    uint64
	Timestamp uint64
	Parent    common.Hash
	BaseFee   *big.Int
	GasLimit  uint64
	GasUsed   uint64
	TxCount   int
	Extra     []byte // of the header
}

// SealedBlock is a finished block, to be inserted.
type SealedBlock struct {
	Block    *types.Block
	Receipts []*types.Receipt
	State    *state.StateDB
	Envelope *engine.ExecutionPayloadEnvelope

	miner *Miner
}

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

	// recoverAhead is the length of a list from which on its senders are recovered in parallel.
	recoverAhead = 8
)

// Session is a block under construction that its owner controls. BuildPayload fills a
// block from the pool and returns it. The owner of a session decides which transactions
// run and when, receives each result at once, can roll it back, and decides when the
// block is complete. Transactions run through the stock builder's functions, so the same
// transactions give the same block as there.
//
// A session holds the block's state in memory until Seal or Discard. No goroutine
// outlives a call. Its methods may be called concurrently and run one after the other.
// Only Interrupt and Publish do not wait.
type Session struct {
	mu       sync.Mutex
	miner    *Miner
	params   *generateParams // also tells sessions apart
	env      *environment
	cut      atomic.Pointer[cut] // the block at the last Commitment
	jovian   bool
	marks    []mark
	nextMark uint64
	da       []uint64 // DA size of the block up to and including each transaction, as far as it was needed
	refunds  []types.GasRefund
	closed   bool
	broken   error // why the state could not be read; all later results are wrong

	output []byte // return data of the last transaction that execute has run
	vmErr  error  // why it failed, if it did

	intrMu      sync.Mutex
	running     *atomic.Int32 // interrupt signal of the running Fill
	interrupted bool          // Interrupt was called while no Fill was running
}

// mark is a savepoint: the one of the state, and the counters of the environment.
type mark struct {
	id          uint64
	depth       int
	gasPool     *core.GasPool
	gasUsed     uint64
	blobGasUsed uint64
	size        uint64
	txs         int
}

// OpenSession starts a block on args.Parent, which need not be the head, and runs
// the attributes' transactions. It returns their results. The parent's state must be
// live. BuildPayload also builds on historic states, but such a block could not be
// inserted.
//
// Fails with ErrUnknownParent, ErrParentStateUnavailable, ErrSessionAttributes or
// a *ForcedTxError.
func (miner *Miner) OpenSession(ctx context.Context, args *BuildPayloadArgs) (*Session, []SessionResult, error) {
	parent := miner.chain.GetHeaderByHash(args.Parent)
	if parent == nil {
		return nil, nil, fmt.Errorf("%w: %s", ErrUnknownParent, args.Parent)
	}
	if !miner.chain.HasState(parent.Root) {
		return nil, nil, fmt.Errorf("%w: block %d (%s)", ErrParentStateUnavailable, parent.Number, args.Parent)
	}
	p := &generateParams{
		timestamp:     args.Timestamp,
		forceTime:     true,
		parentHash:    args.Parent,
		coinbase:      args.FeeRecipient,
		random:        args.Random,
		withdrawals:   args.Withdrawals,
		beaconRoot:    args.BeaconRoot,
		slotNum:       args.SlotNum,
		noTxs:         args.NoTxPool,
		txs:           args.Transactions,
		gasLimit:      args.GasLimit,
		eip1559Params: args.EIP1559Params,
		minBaseFee:    args.MinBaseFee,
	}
	env, err := miner.openEnvironment(ctx, p)
	if err != nil {
		return nil, nil, err
	}
	s := &Session{
		miner:  miner,
		params: p,
		env:    env,
		jovian: miner.chainConfig.IsJovian(env.header.Time),
	}
	env.expect(p.txs)
	results := make([]SessionResult, 0, len(p.txs))
	for i, tx := range p.txs {
		receipt, err := s.apply(ctx, tx)
		if err != nil && s.broken == nil {
			env.discard()
			return nil, nil, &ForcedTxError{Index: i, Hash: tx.Hash(), Err: err}
		}
		results = append(results, SessionResult{Tx: tx, Receipt: receipt})
	}
	if s.checkState(); s.broken != nil {
		env.discard()
		return nil, nil, s.broken
	}
	return s, results, nil
}

// openEnvironment is a block before its first transaction.
func (miner *Miner) openEnvironment(ctx context.Context, p *generateParams) (*environment, error) {
	env, err := miner.prepareWork(ctx, p, false)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSessionAttributes, err)
	}
	env.size += uint64(p.withdrawals.Size())
	misc.EnsureCreate2Deployer(miner.chainConfig, env.header.Time, env.state)
	env.state.Finalise(true) // so that a savepoint can be taken before the first transaction
	return env, nil
}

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
	return withoutBlockHash(env.receipts[len(env.receipts)-1]), nil
}

// withoutBlockHash clears the block hash of a receipt, where the builder has put the hash of
// the unfinished header.
func withoutBlockHash(r *types.Receipt) *types.Receipt {
	r.BlockHash = common.Hash{}
	for _, l := range r.Logs {
		l.BlockHash = common.Hash{}
	}
	return r
}

// checkState records a failed read of the state. The state returns zero for it and continues, so
// all later results are wrong.
func (s *Session) checkState() {
	if err := s.env.state.Error(); err != nil && s.broken == nil {
		s.broken = fmt.Errorf("%w: %w", ErrParentStateUnavailable, err)
	}
}

func (s *Session) usable() error {
	if s.closed {
		return ErrSessionClosed
	}
	return s.broken
}

// Savepoint marks a place between two transactions, for Rollback.
func (s *Session) Savepoint() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return 0, err
	}
	m, err := s.push()
	return m.id, err
}

// Rollback undoes everything after the savepoint. It removes the savepoint and all later ones.
func (s *Session) Rollback(id uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return err
	}
	return s.rollback(id)
}

// Release removes the savepoint and all later ones, and keeps the changes.
func (s *Session) Release(id uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return err
	}
	return s.release(id)
}

func (s *Session) push() (mark, error) {
	env := s.env
	depth, err := env.state.PushSavepoint()
	if err != nil {
		return mark{}, err
	}
	m := mark{
		id:      s.nextMark,
		depth:   depth,
		gasPool: env.gasPool.Snapshot(),
		gasUsed: env.header.GasUsed,
		size:    env.size,
		txs:     len(env.txs),
	}
	if env.header.BlobGasUsed != nil {
		m.blobGasUsed = *env.header.BlobGasUsed
	}
	s.nextMark++
	s.marks = append(s.marks, m)
	return m, nil
}

// removeMark removes the savepoint and all later ones.
func (s *Session) removeMark(id uint64) (mark, error) {
	for i, m := range s.marks {
		if m.id == id {
			s.marks = s.marks[:i]
			return m, nil
		}
	}
	return mark{}, fmt.Errorf("%w: %d", ErrUnknownSavepoint, id)
}

func (s *Session) rollback(id uint64) error {
	m, err := s.removeMark(id)
	if err != nil {
		return err
	}
	env := s.env
	if err := env.state.RollbackTo(m.depth); err != nil {
		return err
	}
	env.gasPool.Set(m.gasPool)
	env.header.GasUsed = m.gasUsed
	if env.header.BlobGasUsed != nil {
		*env.header.BlobGasUsed = m.blobGasUsed
	}
	env.size, env.tcount = m.size, m.txs
	s.refunds = refundsOf(s.refunds, m.txs)
	s.da = s.da[:min(len(s.da), m.txs)]
	env.txs, env.receipts = env.txs[:m.txs], env.receipts[:m.txs]
	return nil
}

func (s *Session) release(id uint64) error {
	m, err := s.removeMark(id)
	if err != nil {
		return err
	}
	return s.env.state.ReleaseTo(m.depth)
}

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
	signal, done := s.newSignal(ctx, o.MaxTime)
	defer done()
	if s.params.noTxs {
		return nil, nil, nil
	}
	if err := s.awaitPool(signal, o.MaxTime); err != nil {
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
		results = append(results, SessionResult{Tx: tx, Receipt: withoutBlockHash(s.env.receipts[start+i])})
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
func (s *Session) newSignal(ctx context.Context, maxTime time.Duration) (*atomic.Int32, func()) {
	signal := new(atomic.Int32)
	s.intrMu.Lock()
	s.running = signal
	if s.interrupted {
		signal.Store(commitInterruptResolve)
		s.interrupted = false
	}
	s.intrMu.Unlock()

	expire := func() { signal.CompareAndSwap(commitInterruptNone, commitInterruptTimeout) }
	stopCtx := context.AfterFunc(ctx, expire)
	stopTimer := func() bool { return true }
	if maxTime > 0 {
		stopTimer = time.AfterFunc(maxTime, expire).Stop
	}
	return signal, func() {
		stopCtx()
		stopTimer()
		s.intrMu.Lock()
		s.running = nil
		s.intrMu.Unlock()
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
	for _, pending := range s.offered(config, prio, o) {
		err := s.fillMiner(config).commitTransactions(ctx, env,
			newTransactionsByPriceAndNonce(env.signer, pending, env.header.BaseFee),
			newTransactionsByPriceAndNonce(env.signer, nil, env.header.BaseFee), signal)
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
		if tx == nil || tx.Type() == types.BlobTxType || (!o.Interop && isInterop(tx)) || (o.Skip != nil && o.Skip(tx)) {
			return i
		}
	}
	return len(list)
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

// Status describes the block so far.
func (s *Session) Status() (SessionStatus, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return SessionStatus{}, err
	}
	h := s.env.header
	return SessionStatus{
		Number:    h.Number.Uint64(),
		Timestamp: h.Time,
		Parent:    h.ParentHash,
		BaseFee:   new(big.Int).Set(h.BaseFee),
		GasLimit:  h.GasLimit,
		GasUsed:   h.GasUsed,
		TxCount:   len(s.env.txs),
		Extra:     bytes.Clone(h.Extra),
	}, nil
}

// Commitment returns what operators compare after a step: the gas used, and the root of
// the receipts so far. Computing the root takes a few microseconds per transaction.
func (s *Session) Commitment() (gasUsed uint64, receiptsRoot common.Hash, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return 0, common.Hash{}, err
	}
	s.cut.Store(s.newCut())
	return s.env.header.GasUsed, types.DeriveSha(types.Receipts(s.env.receipts), trie.NewStackTrie(nil)), nil
}

// Account reads an account's nonce and balance (wei) in the block so far.
func (s *Session) Account(addr common.Address) (nonce uint64, balance *uint256.Int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return 0, nil, err
	}
	nonce, balance = s.env.state.GetNonce(addr), s.env.state.GetBalance(addr).Clone()
	s.checkState()
	return nonce, balance, s.broken
}

// CodeHash reads that of an account in the block so far. It is never zero.
func (s *Session) CodeHash(addr common.Address) (common.Hash, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return common.Hash{}, err
	}
	hash := cmp.Or(s.env.state.GetCodeHash(addr), types.EmptyCodeHash)
	s.checkState()
	return hash, s.broken
}

// Check returns ErrCondition if a condition does not hold for the block so far. Storage roots are
// compared with those of the parent, slots with the present state.
func (s *Session) Check(cond *types.TransactionConditional) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return err
	}
	err := s.env.header.CheckTransactionConditional(cond)
	if err == nil {
		err = s.env.state.CheckTransactionConditional(cond)
	}
	if s.checkState(); s.broken != nil {
		return s.broken
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrCondition, err)
	}
	return nil
}

// Seal makes the block. It closes the session, also if it fails.
func (s *Session) Seal(ctx context.Context) (*SealedBlock, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, ErrSessionClosed
	}
	s.closed = true
	defer s.env.discard()
	if s.broken != nil {
		return nil, s.broken
	}
	env, config := s.env, s.miner.chainConfig
	if err := s.addPostExec(ctx); err != nil {
		return nil, fmt.Errorf("seal block %d: %w", env.header.Number, err)
	}
	requests, err := s.requests()
	if err != nil {
		return nil, fmt.Errorf("seal block %d: requests: %w", env.header.Number, err)
	}
	if requests != nil {
		hash := types.CalcRequestsHash(requests)
		env.header.RequestsHash = &hash
	}
	if config.IsOptimism() && s.jovian {
		// apply has compared the running sum with the limit. If the sum is wrong, so is the block.
		footprint, err := types.CalcDAFootprint(env.txs)
		if err != nil {
			return nil, fmt.Errorf("seal block %d: %w", env.header.Number, err)
		}
		if footprint != *env.header.BlobGasUsed {
			return nil, fmt.Errorf("seal block %d: DA footprint %d, counted %d", env.header.Number, footprint, *env.header.BlobGasUsed)
		}
	}
	body := types.Body{Transactions: env.txs, Withdrawals: s.params.withdrawals}
	block, err := s.miner.engine.FinalizeAndAssemble(ctx, s.miner.chain, env.header, env.state, &body, env.receipts)
	if s.checkState(); s.broken != nil { // explains err, if both are set
		return nil, s.broken
	}
	if err != nil {
		return nil, fmt.Errorf("seal block %d: %w", env.header.Number, err)
	}
	return &SealedBlock{
		Block:    block,
		Receipts: receiptsOf(block.Hash(), env.receipts),
		State:    env.state,
		Envelope: engine.BlockToExecutableData(block, totalFees(block, env.receipts), nil, requests),
		miner:    s.miner,
	}, nil
}

// requests returns the block's consensus layer requests: nil before Prague, those of the
// contracts until Isthmus, and an empty list after that.
func (s *Session) requests() ([][]byte, error) {
	env, config := s.env, s.miner.chainConfig
	requests := [][]byte{}
	switch {
	case config.IsIsthmus(env.header.Time):
		return requests, nil
	case !config.IsPrague(env.header.Number, env.header.Time):
		return nil, nil
	}
	var logs []*types.Log
	for _, r := range env.receipts {
		logs = append(logs, r.Logs...)
	}
	if err := core.ParseDepositLogs(&requests, logs, config); err != nil {
		return nil, err
	}
	if err := core.ProcessWithdrawalQueue(&requests, env.evm); err != nil {
		return nil, err
	}
	return requests, core.ProcessConsolidationQueue(&requests, env.evm)
}

// receiptsOf copies the receipts and their logs, and sets the block's hash in the copies. The
// originals are part of the results, which must not change.
func receiptsOf(hash common.Hash, receipts []*types.Receipt) []*types.Receipt {
	var (
		copies = make([]types.Receipt, len(receipts))
		out    = make([]*types.Receipt, len(receipts))
	)
	for i, r := range receipts {
		copies[i] = *r
		copies[i].BlockHash = hash
		logs := make([]*types.Log, len(r.Logs))
		for j, l := range r.Logs {
			c := *l
			c.BlockHash = hash
			logs[j] = &c
		}
		copies[i].Logs = logs
		out[i] = &copies[i]
	}
	return out
}

// Discard ends the session without a block. It may be called at any time, also after
// Seal, and more than once.
func (s *Session) Discard() {
	s.Interrupt() // does not wait for a running Fill to complete
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		s.env.discard()
	}
}
