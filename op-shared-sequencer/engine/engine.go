// Package engine defines how the builder, the executor and the ledger use the op-geth of
// one chain. Client calls a patched op-geth over its authenticated RPC; package embedded
// runs the same op-geth inside this process.
package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Errors that callers act on. Implementations wrap them with the chain and the call.
var (
	// ErrUnknownParent: the engine does not have the block to build on.
	ErrUnknownParent = errors.New("unknown parent block")
	// ErrParentState: the engine has the block but no longer, or not yet, its state.
	ErrParentState = errors.New("state of the parent is not available")
	// ErrSessionClosed: the session is sealed, discarded, expired, or was lost when the engine restarted.
	ErrSessionClosed = errors.New("session is closed or unknown to the engine")
	// ErrUnavailable: the engine could not be reached or is shutting down. The caller may try again.
	ErrUnavailable = errors.New("engine unavailable")
	// ErrInvalidBlock: the engine executed a block and found it invalid.
	ErrInvalidBlock = errors.New("engine found the block invalid")
	// ErrNotFound: no such block, receipt or transaction.
	ErrNotFound = errors.New("not found")
	// ErrPruned: the engine has deleted a part of its history that was asked for. It is an ErrNotFound.
	ErrPruned = fmt.Errorf("%w: the client has pruned it", ErrNotFound)
	// ErrInvalidAttributes: the attributes are not valid for this chain, or one of their
	// transactions cannot be included.
	ErrInvalidAttributes = errors.New("invalid payload attributes")
	// ErrCondition: a condition does not hold.
	ErrCondition = errors.New("condition does not hold")
	// ErrPoolBehind: the transaction pool was not reset to the session's parent in time.
	// Nothing was filled, the session stays open, and the fill may be tried again.
	ErrPoolBehind = errors.New("transaction pool is behind the parent")
	// ErrDiffers: two implementations execute a block in different ways. One of them has a fault, so the block must not
	// be voted for, unless ClientDecides.
	ErrDiffers = errors.New("clients execute the block in different ways")
)

// Engine is one chain's execution. All methods may be called concurrently.
type Engine interface {
	Chain() sequence.ChainID

	// Open starts a block on parent and runs the forced transactions of attrs.
	// Errors: ErrUnknownParent, ErrParentState, ErrInvalidAttributes, ErrUnavailable.
	Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (Session, error)

	// Insert stores a block that one of this engine's sessions sealed, without
	// executing it again and without moving the head. It is idempotent. If the
	// sealed state is gone (restart), it fails with ErrNotFound: use Import.
	Insert(ctx context.Context, hash common.Hash) error

	// Import executes and stores a block, without moving the head (newPayload). It does
	// nothing for a block that is stored already, even if the engine lost its state in a
	// crash: SetHead then executes the block again.
	// Errors: ErrInvalidBlock, ErrUnknownParent, ErrParentState, ErrUnavailable.
	Import(ctx context.Context, payload *eth.ExecutionPayloadEnvelope) error

	// SetHead makes a stored block the head of the chain (forkchoiceUpdated without
	// attributes). Zero hashes leave safe and finalized as they are, and so do blocks
	// below them, as long as they are in the chain. An ancestor of the
	// present head is accepted and does not move it: op-geth leaves a block only for
	// another one of the same height.
	// Errors: ErrNotFound (head is not stored), ErrUnavailable.
	SetHead(ctx context.Context, head, safe, finalized common.Hash) error

	// Head is the engine's canonical head.
	Head(ctx context.Context) (BlockInfo, error)
	// Block names a stored block by number on the canonical chain. ErrNotFound if there is none.
	Block(ctx context.Context, number uint64) (BlockInfo, error)
	// BlockByHash names a stored block, canonical or not. ErrNotFound if there is none.
	BlockByHash(ctx context.Context, hash common.Hash) (BlockInfo, error)
	// Payload returns a stored block in full. ErrNotFound if there is none.
	Payload(ctx context.Context, hash common.Hash) (*eth.ExecutionPayloadEnvelope, error)
	// Receipts returns the receipts of a stored block, in order. ErrNotFound if there is none.
	Receipts(ctx context.Context, hash common.Hash) (types.Receipts, error)

	// Look returns what the engine knows of transactions. It may never have received them.
	Look(ctx context.Context, txs []Sent) (*Looked, error)
	// PoolBefore lists the pool's transactions of an account that come before a nonce, in their
	// order and up to the first gap. The head may have some of them already.
	PoolBefore(ctx context.Context, sender common.Address, nonce uint64) ([][]byte, error)
	// Find returns transactions by their hashes, in the order of the call, from the pool and from the canonical chain.
	Find(ctx context.Context, hashes []common.Hash) ([]Found, error)

	// Close releases the connection. The engine runs on.
	Close()
}

// Checked is an Engine whose blocks another client has to judge before they are voted for.
type Checked interface {
	Engine
	// Checkable says why that client cannot judge a block now. Until it can, the engine builds none.
	Checkable() error
}

// Agreed marks calls for a block that the operators have agreed on: no vote depends on them.
func Agreed(ctx context.Context) context.Context { return context.WithValue(ctx, agreedKey{}, true) }

// IsAgreed says whether Agreed has marked the context.
func IsAgreed(ctx context.Context) bool { return ctx.Value(agreedKey{}) != nil }

type agreedKey struct{}

// Sent is a signed transaction.
type Sent struct {
	Hash   common.Hash
	Sender common.Address
}

// Looked is the result of Look, at the head of the chain.
type Looked struct {
	Time         uint64 // the head's, in seconds
	Transactions []Seen // in the order of the call
}

// Seen is what is known of a transaction.
type Seen struct {
	Nonce   uint64   // next one of its sender
	Balance *big.Int // its sender's, in wei; nil: an older engine does not say it
	Pooled  bool     // it is in the transaction pool, which is public
}

// BlockInfo names a block.
type BlockInfo struct {
	Hash       common.Hash
	Number     uint64
	ParentHash common.Hash
	Time       uint64 // seconds
}

// ID is the block's hash and number.
func (b BlockInfo) ID() eth.BlockID { return eth.BlockID{Hash: b.Hash, Number: b.Number} }

// Session is a block under construction. Its methods are serialised by the engine;
// after Seal or Discard every call fails with ErrSessionClosed.
//
// A call that may change the block also ends the session if its outcome is unknown,
// because the context ended or the engine went away. Its error then matches
// ErrSessionClosed as well as the cause, and the block has to be built again.
type Session interface {
	// Forced are the results of the forced transactions, in order.
	Forced() []TxResult
	// Header returns the fields of the block's header that are fixed when it is opened.
	Header() Header

	// Execute runs transactions in order and stops at the first that cannot be
	// included. The result of that one is the last, and has Err set. A transaction that
	// reverts is included, as in any block.
	//
	// With atomic, the first transaction that reverts or cannot be included undoes the
	// whole call. Its result is the last, and has Err set; the results before it describe
	// transactions that are not in the block any more.
	//
	// So the whole list is in the block if the last Err is nil. Bytes that do not decode
	// count as a transaction that cannot be included. The returned error is about the
	// call, not about a transaction.
	Execute(ctx context.Context, txs [][]byte, atomic bool) ([]TxResult, error)

	// Include runs one transaction that this operator has chosen itself. It applies the limits that
	// the operator has set for the blocks of its engine, as Fill does: if the transaction exceeds one
	// of them, the result has Err set. Execute applies only the protocol's limits, because every
	// operator has to run the agreed transactions, whatever limits it has set.
	Include(ctx context.Context, tx []byte) (TxResult, error)

	// Refund runs one transaction, and gives its sender back what he pays for gas, but at most wei. The result has
	// Err set before Lagoon. With agreed, only the protocol's limits apply, as in Execute, else also the operator's,
	// as in Include.
	Refund(ctx context.Context, tx []byte, wei uint64, agreed bool) (TxResult, error)

	// Fill adds transactions of the engine's own pool, in the order of opts.Order. It leaves out
	// interop transactions, which declare executing messages, unless opts.Interop is set. A session
	// with NoTxPool in its attributes takes nothing. If any of the new transactions may execute
	// messages, Fill also returns a savepoint from before all of them. Errors: ErrPoolBehind.
	Fill(ctx context.Context, opts FillOptions) ([]TxResult, *Savepoint, error)

	// Savepoint marks the position. Rollback undoes everything after the mark, and removes the
	// mark and all later ones. Release removes the same marks and keeps the changes.
	Savepoint(ctx context.Context) (Savepoint, error)
	Rollback(ctx context.Context, s Savepoint) error
	Release(ctx context.Context, s Savepoint) error

	// Account reads an account in the block under construction.
	Account(ctx context.Context, addr common.Address) (Account, error)

	// Balances returns the balances, in wei, of the accounts that have changed since a savepoint, or with
	// nil since the block was opened, forced transactions included.
	Balances(ctx context.Context, since *Savepoint) (map[common.Address]*uint256.Int, error)

	// Check returns ErrCondition if a condition does not hold for the block so far.
	Check(ctx context.Context, cond *types.TransactionConditional) error

	// Result commits to the block so far.
	Result(ctx context.Context) (sequence.Result, error)

	// Publish has the engine's RPC answer from the block's first txs transactions, deposits included,
	// for the tag pending, until its head changes or another session publishes. txs has to be the
	// number in the last Result. With any other number nothing changes, and the error matches
	// ErrNotFound. Publish does not wait for other calls.
	Publish(ctx context.Context, txs uint64) error

	// Seal ends the session with a block, which Insert can then store.
	Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error)
	// Discard ends the session without a block. It is idempotent.
	Discard(ctx context.Context) error
}

// Savepoint names a mark in a session.
type Savepoint uint64

// Header has the fields of an open block's header that do not change.
type Header struct {
	Number   uint64
	Time     uint64 // seconds
	GasLimit uint64
	BaseFee  *big.Int // wei
	Extra    []byte   // the header's extra data
}

// Account is an account's state in the block under construction.
type Account struct {
	Nonce   uint64
	Balance *big.Int // wei
	// CodeHash is zero if the engine is too old to tell.
	CodeHash common.Hash
}

// HasCode says whether the account is known to have code, as by EIP-7702.
func (a Account) HasCode() bool {
	return a.CodeHash != common.Hash{} && a.CodeHash != types.EmptyCodeHash
}

// FillOptions bound a fill.
type FillOptions struct {
	MaxGas  uint64        // 0: all that is left in the block
	MaxTime time.Duration // 0: no bound
	Skip    []common.Hash // transactions to leave out, with the later nonces of their senders
	// Interop also takes transactions that may execute messages. A caller that sets it checks
	// their messages, and rolls back the transactions whose messages are invalid.
	Interop bool
	Reject  []common.Hash // as Skip, and the pool drops them when it next looks at them
	Order   Order         // empty: Priority
	// MaxBytes bounds the encoded transactions together; 0: no bound. It saves work, and the caller must not
	// rely on it: an op-geth of an earlier release ignores it.
	MaxBytes uint64
	// Progress receives now and then the transactions that a long fill has added since the last call. Calls do not overlap,
	// and end with the fill. It must not block. May be nil, and an engine need not call it.
	Progress func(txs [][]byte)
	// Target takes the place of MaxTime, unless it is zero. An engine may ignore it, as an op-geth of an earlier release does.
	Target FillTarget
	// MinRun is how long the fill goes on after its first transaction, whatever MaxTime and Target say. Until then it may take
	// Patience in all. An op-geth of an earlier release ignores both.
	MinRun, Patience time.Duration
}

// FillTarget ends a fill with the transaction that reaches some gas, but not before MinTime, and at MaxTime in any case.
type FillTarget struct {
	Gas              uint64
	MinTime, MaxTime time.Duration
}

// Longest is how long the fill may take at an engine that follows its Target; 0: no bound.
func (o *FillOptions) Longest() time.Duration { return cmp.Or(o.Target.MaxTime, o.MaxTime) }

// Order is a rule for what a fill takes from the pool first. Under any rule one sender's
// transactions come in the order of their nonces.
type Order string

const (
	// Priority: the highest effective tip first, as upstream's builder. An engine's priority
	// accounts come before all others.
	Priority Order = "priority"
	// FCFS: by time of arrival in the engine's pool, and by hash if the times are equal.
	// Tips do not count, and priority accounts have no privilege.
	FCFS Order = "fcfs"
)

// Check says whether there is such an order.
func (o Order) Check() error {
	if o != Priority && o != FCFS {
		return fmt.Errorf("%q: expected %s or %s", string(o), Priority, FCFS)
	}
	return nil
}

// TxResult is the outcome of one transaction.
type TxResult struct {
	Hash    common.Hash
	Raw     []byte // EIP-2718 envelope
	Status  uint64 // types.ReceiptStatusSuccessful or …Failed; meaningless if Err is set
	GasUsed uint64
	// Logs have address, topics, data, block number and the final index in the
	// block. Their block hash is zero, as it is not known yet.
	Logs []*types.Log
	// ReturnData is what a transaction run by Execute returned or reverted with. A long list may have only its first 4 MiB.
	ReturnData []byte
	// Halt is why the EVM ended such a transaction, such as "out of gas". It is empty if the transaction returned or reverted,
	// and with an op-geth of an earlier release.
	Halt string
	// Trace has its calls, in the layout of the callTracer: see Traced.
	Trace json.RawMessage
	// DepositNonce and DepositVersion are of a deposit's receipt, nil if it has none.
	DepositNonce, DepositVersion *uint64
	// GasRefund is the gas that Refund has given back, nil if it was none. GasUsed is without it.
	GasRefund *uint64
	// RollupFee is the L1 fee and the operator fee, in wei. Only Include sets it, and not with an op-geth of an earlier release.
	RollupFee *big.Int
	// Err says why the transaction could not be included, nil if it was.
	Err error
}

// Included says whether the transaction is in the block, reverted or not.
func (r *TxResult) Included() bool { return r.Err == nil }

// Succeeded says whether the transaction is in the block and did not revert.
func (r *TxResult) Succeeded() bool {
	return r.Err == nil && r.Status == types.ReceiptStatusSuccessful
}
