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
	"sync"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus/misc"
	"github.com/ethereum/go-ethereum/core/types"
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

	progress atomic.Pointer[[]*types.Transaction] // of the running Fill, see Progress

	intrMu      sync.Mutex
	running     *atomic.Int32 // interrupt signal of the running Fill
	interrupted bool          // Interrupt was called while no Fill was running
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
	miner.intake.opened(args.Timestamp)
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
	env.inSession = true
	env.size += uint64(p.withdrawals.Size())
	misc.EnsureCreate2Deployer(miner.chainConfig, env.header.Time, env.state)
	env.state.Finalise(true) // so that a savepoint can be taken before the first transaction
	return env, nil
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
