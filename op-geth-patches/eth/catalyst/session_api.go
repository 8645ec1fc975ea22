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

package catalyst

import (
	"context"
	crand "crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/consensus"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/golang/snappy"
)

// SessionConfig limits the memory that clients can make an engine use.
type SessionConfig struct {
	MaxOpen   int           // open sessions; opening another one ends the oldest
	MaxAge    time.Duration // a session is discarded this long after it was opened
	MaxTxs    int           // transactions per call of sessionExecute
	MaxSealed int           // sealed blocks kept for sessionInsert; the oldest are dropped first
}

// DefaultSessionConfig suits a sequencer: one session per slot, a few more while
// leaders change, with a block of 5000 transactions holding about 11 MB.
var DefaultSessionConfig = SessionConfig{
	MaxOpen:   8,
	MaxAge:    2 * time.Minute,
	MaxTxs:    10_000,
	MaxSealed: 4,
}

// SessionVersion is the version of the session methods. It changes with every change that clients of the
// version before do not support.
const SessionVersion = 4

// Error codes of the session methods. They are part of the interface and do not
// change. The methods also use engine.InvalidPayloadAttributes (-38003) and the codes
// of JSON-RPC.
const (
	CodeUnknownSession         = -39001 // no such id: never opened, sealed, discarded, or the engine has restarted
	CodeTooManySessions        = -39002 // MaxOpen are open
	CodeSessionExpired         = -39003 // open for longer than MaxAge and discarded
	CodeUnknownParent          = -39004
	CodeParentStateUnavailable = -39005 // the parent is too old, or became so while the session was open
	CodeForcedTx               = -39006 // a transaction of the attributes cannot be included
	CodeUnknownSavepoint       = -39007
	CodeBadTransaction         = -39008 // a raw transaction does not decode
	CodeTooManyTransactions    = -39009 // more than MaxTxs in one call
	CodePoolBehind             = -39010 // the pool did not reach the parent in time
	CodeUnknownSealedBlock     = -39011 // neither kept by sessionSeal nor in the chain
	CodeSealFailed             = -39012 // the session is closed
	CodeInsertFailed           = -39013
	CodeCondition              = -39014 // the condition does not hold
	CodeNoCut                  = -39015 // the last sessionCommitment was made at another length
	CodeUnknownOrder           = -39016 // sessionFill: no order has this name
)

// SessionError is an error of a session method: an rpc.Error with one of the codes above.
type SessionError struct {
	Code int
	Err  error
}

func (e *SessionError) Error() string  { return e.Err.Error() }
func (e *SessionError) ErrorCode() int { return e.Code }
func (e *SessionError) Unwrap() error  { return e.Err }

func sessionErr(code int, format string, args ...any) *SessionError {
	return &SessionError{Code: code, Err: fmt.Errorf(format, args...)}
}

// coded adds the code to an error of the miner.
func coded(err error) error {
	var forced *miner.ForcedTxError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, miner.ErrParentStateUnavailable):
		return &SessionError{CodeParentStateUnavailable, err}
	case errors.As(err, &forced):
		return &SessionError{CodeForcedTx, err}
	case errors.Is(err, miner.ErrUnknownParent):
		return &SessionError{CodeUnknownParent, err}
	case errors.Is(err, miner.ErrUnknownSavepoint):
		return &SessionError{CodeUnknownSavepoint, err}
	case errors.Is(err, miner.ErrCondition):
		return &SessionError{CodeCondition, err}
	case errors.Is(err, miner.ErrNoCut):
		return &SessionError{CodeNoCut, err}
	case errors.Is(err, miner.ErrPoolBehind):
		return &SessionError{CodePoolBehind, err}
	case errors.Is(err, miner.ErrSessionClosed): // closed while the call was under way
		return &SessionError{CodeUnknownSession, err}
	case errors.Is(err, miner.ErrSessionAttributes):
		return engine.InvalidPayloadAttributes.With(err)
	}
	return err
}

// SessionID names an open session. It is random, so that an ID from before a restart of
// the engine never names another session.
type SessionID [16]byte

func (id SessionID) String() string               { return hexutil.Encode(id[:]) }
func (id SessionID) MarshalText() ([]byte, error) { return hexutil.Bytes(id[:]).MarshalText() }

func (id *SessionID) UnmarshalText(text []byte) error {
	return hexutil.UnmarshalFixedText("SessionID", text, id[:])
}

// SessionTx is the result of one transaction (miner.SessionResult). It has status, gas
// and logs if the transaction is included. The blockHash of logs is zero, because the
// block has no hash yet; their other fields are final.
type SessionTx struct {
	TxHash            common.Hash     `json:"txHash"`
	Status            *hexutil.Uint64 `json:"status,omitempty"`
	GasUsed           hexutil.Uint64  `json:"gasUsed"`
	CumulativeGasUsed hexutil.Uint64  `json:"cumulativeGasUsed"`
	ContractAddress   *common.Address `json:"contractAddress,omitempty"`
	Logs              []*types.Log    `json:"logs"`
	ReturnData        hexutil.Bytes   `json:"returnData,omitempty"` // sessionExecute only
	Error             string          `json:"error,omitempty"`      // why the transaction is not in the block
	// Of deposits, as in their receipts.
	DepositNonce          *hexutil.Uint64    `json:"depositNonce,omitempty"`
	DepositReceiptVersion *hexutil.Uint64    `json:"depositReceiptVersion,omitempty"`
	OpGasRefund           *hexutil.Uint64    `json:"opGasRefund,omitempty"` // sessionRefund only
	RollupFee             *hexutil.Big       `json:"rollupFee,omitempty"`   // sessionInclude and sessionTrace only
	Halt                  string             `json:"halt,omitempty"`
	Trace                 *miner.SessionCall `json:"trace,omitempty"` // sessionTrace and sessionProbe only
	// From and Sender, its account afterwards, spare the caller a sessionAccount. sessionInclude only.
	From   *common.Address `json:"from,omitempty"`
	Sender *SessionAccount `json:"sender,omitempty"`
}

// SessionStatus describes the block under construction (miner.SessionStatus).
type SessionStatus struct {
	Number    hexutil.Uint64 `json:"number"`
	Timestamp hexutil.Uint64 `json:"timestamp"`
	Parent    common.Hash    `json:"parentHash"`
	BaseFee   *hexutil.Big   `json:"baseFeePerGas"`
	GasLimit  hexutil.Uint64 `json:"gasLimit"`
	GasUsed   hexutil.Uint64 `json:"gasUsed"`
	TxCount   hexutil.Uint64 `json:"txCount"`
	Extra     hexutil.Bytes  `json:"extraData"`
}

// SessionOpened answers sessionOpen.
type SessionOpened struct {
	ID     SessionID     `json:"id"`
	Forced []SessionTx   `json:"forced"` // results of the attributes' transactions
	Status SessionStatus `json:"status"`
}

// SessionSealed answers sessionSeal. The envelope is the one of engine_getPayload. With Known its
// transactions are left out, because the caller has them.
type SessionSealed struct {
	Envelope *engine.ExecutionPayloadEnvelope `json:"envelope"`
	Known    bool                             `json:"known"`
}

// SessionFilled answers sessionFill. If any of the transactions may execute messages, it has a
// savepoint from before all of them.
type SessionFilled struct {
	Transactions hexutil.Bytes   `json:"transactions"` // RLP of []SessionFilledTx, compressed as a Snappy block
	Savepoint    *hexutil.Uint64 `json:"savepoint,omitempty"`
}

// SessionFilledTx is a transaction that sessionFill has put into the block. The encoding of its logs has
// address, topics and data. Their indices in the block begin with FirstLog.
type SessionFilledTx struct {
	Raw      []byte
	Status   uint64
	GasUsed  uint64
	TxIndex  uint64
	FirstLog uint64
	Logs     []*types.Log
	// sessionReplay only.
	ReturnData []byte `rlp:"optional"`
	Halt       string `rlp:"optional"`
}

// SessionFillArgs bounds sessionFill. Zero or absent: no bound.
type SessionFillArgs struct {
	MaxGas hexutil.Uint64 `json:"maxGas"`
	MaxMs  hexutil.Uint64 `json:"maxMs"` // milliseconds, including the wait for the pool
	Skip   []common.Hash  `json:"skip"`  // transactions that are left out, with later ones of their senders
	// Interop also takes interop transactions. The caller then checks the messages that they execute.
	Interop bool          `json:"interop"`
	Reject  []common.Hash `json:"reject"` // like skip, and the pool drops them
	Order   string        `json:"order"`  // priority or fcfs; empty: priority
	// MaxBytes bounds the encoded transactions together.
	MaxBytes hexutil.Uint64 `json:"maxBytes"`
}

// SessionCommitment answers sessionCommitment.
type SessionCommitment struct {
	GasUsed      hexutil.Uint64 `json:"gasUsed"`
	ReceiptsRoot common.Hash    `json:"receiptsRoot"`
}

// SessionAccount answers sessionAccount.
type SessionAccount struct {
	Nonce    hexutil.Uint64 `json:"nonce"`
	Balance  *hexutil.Big   `json:"balance"` // wei
	CodeHash common.Hash    `json:"codeHash"`
}

// SessionAPI serves miner sessions as engine_session*, on the authenticated port.
type SessionAPI struct {
	eth *eth.Ethereum
	cfg SessionConfig

	mu      sync.Mutex
	open    map[SessionID]*openSession
	opening int    // running calls of sessionOpen, which count as open sessions
	opened  uint64 // sessions since the start
	stopped bool

	insertMu sync.Mutex // serialises insertions, so that a second one of a block finds it stored

	expired lru.BasicLRU[SessionID, struct{}]             // for the error of later calls
	sealed  lru.BasicLRU[common.Hash, *miner.SealedBlock] // until inserted
}

type openSession struct {
	*miner.Session
	number uint64 // in the order of opening
	expiry *time.Timer
}

// RegisterSessions adds the session methods to a node, in the engine namespace, so that
// they are on the port of the engine API. The sessions end with the node. The node must not
// have started yet, because RegisterSessions executes blocks that lost their state in a
// crash.
func RegisterSessions(stack *node.Node, backend *eth.Ethereum, cfg SessionConfig) *SessionAPI {
	recoverHead(backend.BlockChain())
	api := newSessionAPI(backend, cfg)
	stack.RegisterAPIs([]rpc.API{{Namespace: "engine", Service: api, Authenticated: true}})
	stack.RegisterLifecycle(sessionLifecycle{api})
	return api
}

// recoverHead executes the blocks again that have lost their state in a crash. op-geth goes
// back to the newest block with state, but keeps the blocks above it as canonical. Then
// newPayload and forkchoiceUpdated take these blocks to be complete and do nothing, so the
// node could not get their state that way.
func recoverHead(chain *core.BlockChain) {
	header, head := chain.CurrentHeader(), chain.CurrentBlock()
	if header.Number.Cmp(head.Number) <= 0 {
		return
	}
	block := chain.GetBlock(header.Hash(), header.Number.Uint64())
	if block == nil {
		return // the block is lost too, so it can be imported
	}
	log.Info("Executing blocks that lost their state", "from", head.Number, "to", header.Number)
	if _, err := chain.SetCanonical(block); err != nil {
		log.Error("Blocks that lost their state cannot be executed", "from", head.Number, "to", header.Number, "err", err)
	}
}

func newSessionAPI(backend *eth.Ethereum, cfg SessionConfig) *SessionAPI {
	return &SessionAPI{
		eth:     backend,
		cfg:     cfg,
		open:    make(map[SessionID]*openSession),
		expired: lru.NewBasicLRU[SessionID, struct{}](8 * max(cfg.MaxOpen, 1)),
		sealed:  lru.NewBasicLRU[common.Hash, *miner.SealedBlock](max(cfg.MaxSealed, 1)),
	}
}

// sessionLifecycle keeps Start and Stop out of the RPC methods.
type sessionLifecycle struct{ api *SessionAPI }

func (l sessionLifecycle) Start() error { return nil }
func (l sessionLifecycle) Stop() error  { l.api.stop(); return nil }

func (api *SessionAPI) stop() {
	api.mu.Lock()
	open := api.open
	api.open, api.stopped = make(map[SessionID]*openSession), true
	api.sealed.Purge()
	api.mu.Unlock()
	for _, s := range open {
		s.expiry.Stop()
		s.Discard()
	}
}

// SessionOpen starts a block on parent and runs the attributes' transactions.
func (api *SessionAPI) SessionOpen(ctx context.Context, parent common.Hash, attrs engine.PayloadAttributes) (*SessionOpened, error) {
	if err := checkSessionAttributes(&attrs, api.eth.BlockChain().Config()); err != nil {
		return nil, engine.InvalidPayloadAttributes.With(err)
	}
	args, err := sessionArgs(parent, &attrs)
	if err != nil {
		return nil, engine.InvalidPayloadAttributes.With(err)
	}
	if err := api.reserve(); err != nil {
		return nil, err
	}
	s, forced, err := api.eth.Miner().OpenSession(ctx, args)
	if err != nil {
		api.unreserve()
		return nil, coded(err)
	}
	status, err := s.Status()
	if err != nil {
		api.unreserve()
		s.Discard()
		return nil, coded(err)
	}
	id, err := api.add(s)
	if err != nil {
		s.Discard()
		return nil, err
	}
	log.Debug("Session opened", "id", id, "number", status.Number, "parent", parent, "forced", len(forced))
	return &SessionOpened{ID: id, Forced: toSessionTxs(forced), Status: toSessionStatus(status)}, nil
}

// checkSessionAttributes makes the checks that engine_forkchoiceUpdated makes before
// it builds.
func checkSessionAttributes(attrs *engine.PayloadAttributes, config *params.ChainConfig) error {
	if config.IsShanghai(config.LondonBlock, attrs.Timestamp) && attrs.Withdrawals == nil {
		return errors.New("missing withdrawals")
	}
	if config.IsCancun(config.LondonBlock, attrs.Timestamp) && attrs.BeaconRoot == nil {
		return errors.New("missing beacon root")
	}
	if config.IsOptimism() {
		return checkOptimismPayloadAttributes(attrs, config)
	}
	return nil
}

// sessionArgs converts the attributes of a session.
func sessionArgs(parent common.Hash, attrs *engine.PayloadAttributes) (*miner.BuildPayloadArgs, error) {
	txs, err := decodeTxs(attrs.Transactions)
	if err != nil {
		return nil, err
	}
	return &miner.BuildPayloadArgs{
		Parent:        parent,
		Timestamp:     attrs.Timestamp,
		FeeRecipient:  attrs.SuggestedFeeRecipient,
		Random:        attrs.Random,
		Withdrawals:   attrs.Withdrawals,
		BeaconRoot:    attrs.BeaconRoot,
		SlotNum:       attrs.SlotNumber,
		NoTxPool:      attrs.NoTxPool,
		Transactions:  txs,
		GasLimit:      attrs.GasLimit,
		EIP1559Params: attrs.EIP1559Params,
		MinBaseFee:    attrs.MinBaseFee,
	}, nil
}

func decodeTxs[T ~[]byte](raw []T) ([]*types.Transaction, error) {
	txs := make([]*types.Transaction, len(raw))
	for i, b := range raw {
		txs[i] = new(types.Transaction)
		if err := txs[i].UnmarshalBinary(b); err != nil {
			return nil, fmt.Errorf("transaction %d: %w", i, err)
		}
	}
	return txs, nil
}

// reserve counts a session before it is opened. If that is one too many, the oldest session
// is ended. Its client has probably been killed, or has never received the answer of
// sessionOpen, and the new session cannot wait until the old one expires.
func (api *SessionAPI) reserve() error {
	api.mu.Lock()
	if api.opening >= api.cfg.MaxOpen {
		defer api.mu.Unlock()
		return sessionErr(CodeTooManySessions, "too many sessions: %d are being opened", api.opening)
	}
	var id SessionID
	var oldest *openSession
	if len(api.open)+api.opening >= api.cfg.MaxOpen {
		for i, s := range api.open {
			if oldest == nil || s.number < oldest.number {
				id, oldest = i, s
			}
		}
		delete(api.open, id)
	}
	api.opening++
	api.mu.Unlock()
	if oldest != nil {
		log.Warn("Ending the oldest session for a new one", "id", id, "open", api.cfg.MaxOpen)
		oldest.expiry.Stop()
		oldest.Discard()
	}
	return nil
}

func (api *SessionAPI) unreserve() {
	api.mu.Lock()
	defer api.mu.Unlock()
	api.opening--
}

// add registers the session for which reserve was called.
func (api *SessionAPI) add(s *miner.Session) (SessionID, error) {
	var id SessionID
	crand.Read(id[:]) // never fails
	api.mu.Lock()
	defer api.mu.Unlock()
	api.opening--
	if api.stopped {
		return id, sessionErr(CodeUnknownSession, "engine is stopping")
	}
	api.opened++
	api.open[id] = &openSession{
		Session: s,
		number:  api.opened,
		expiry:  time.AfterFunc(api.cfg.MaxAge, func() { api.expire(id) }),
	}
	return id, nil
}

func (api *SessionAPI) expire(id SessionID) {
	api.mu.Lock()
	s := api.open[id]
	delete(api.open, id)
	if s != nil {
		api.expired.Add(id, struct{}{})
	}
	api.mu.Unlock()
	if s != nil {
		log.Warn("Session expired", "id", id, "age", api.cfg.MaxAge)
		s.Discard()
	}
}

func (api *SessionAPI) get(id SessionID) (*openSession, error) {
	api.mu.Lock()
	defer api.mu.Unlock()
	return api.lookup(id)
}

// remove returns the session and removes it. The caller has to end it.
func (api *SessionAPI) remove(id SessionID) (*openSession, error) {
	api.mu.Lock()
	defer api.mu.Unlock()
	s, err := api.lookup(id)
	if err == nil {
		delete(api.open, id)
		s.expiry.Stop()
	}
	return s, err
}

func (api *SessionAPI) lookup(id SessionID) (*openSession, error) {
	if s := api.open[id]; s != nil {
		return s, nil
	}
	if api.expired.Contains(id) {
		return nil, sessionErr(CodeSessionExpired, "session %s expired after %v", id, api.cfg.MaxAge)
	}
	return nil, sessionErr(CodeUnknownSession, "unknown session %s", id)
}

// SessionExecute runs raw transactions: see miner.Session.Execute. The last result has
// an error if the list is not included as a whole. With atomic, none of its transactions
// is included then.
func (api *SessionAPI) SessionExecute(ctx context.Context, id SessionID, raw []hexutil.Bytes, atomic bool) ([]SessionTx, error) {
	results, err := api.execute(ctx, id, raw, atomic)
	if err != nil {
		return nil, err
	}
	return toSessionTxs(results), nil
}

func (api *SessionAPI) execute(ctx context.Context, id SessionID, raw []hexutil.Bytes, atomic bool) ([]miner.SessionResult, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	if len(raw) > api.cfg.MaxTxs {
		return nil, sessionErr(CodeTooManyTransactions, "%d transactions in one call, at most %d", len(raw), api.cfg.MaxTxs)
	}
	txs, err := decodeTxs(raw)
	if err != nil {
		return nil, &SessionError{CodeBadTransaction, err}
	}
	results, err := s.Execute(ctx, txs, atomic)
	return results, coded(err)
}

// SessionInclude runs one raw transaction within the limits that are set for this node's blocks: see
// miner.Session.Include.
func (api *SessionAPI) SessionInclude(ctx context.Context, id SessionID, raw hexutil.Bytes) (*SessionTx, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		return nil, &SessionError{CodeBadTransaction, err}
	}
	result, err := s.Include(ctx, tx)
	if err != nil {
		return nil, coded(err)
	}
	out := &toSessionTxs([]miner.SessionResult{result})[0]
	if from, err := types.Sender(types.LatestSigner(api.eth.BlockChain().Config()), result.Tx); err == nil {
		out.From = &from
		out.Sender, _ = api.SessionAccount(id, from) // the next call has that error too
	}
	return out, nil
}

// SessionVersion returns the version of these methods.
func (api *SessionAPI) SessionVersion() hexutil.Uint64 { return SessionVersion }

// SessionFill adds transactions of the pool: see miner.Session.Fill.
func (api *SessionAPI) SessionFill(ctx context.Context, id SessionID, args SessionFillArgs) (*SessionFilled, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	opts := miner.FillOptions{
		MaxGas:   uint64(args.MaxGas),
		MaxBytes: uint64(args.MaxBytes),
		MaxTime:  time.Duration(min(uint64(args.MaxMs), uint64(api.cfg.MaxAge/time.Millisecond))) * time.Millisecond,
		Interop:  args.Interop,
		Skip:     miner.AnyOf(args.Skip),
		Reject:   miner.AnyOf(args.Reject),
	}
	if opts.Order, err = miner.ParseOrder(args.Order); err != nil {
		return nil, &SessionError{CodeUnknownOrder, err}
	}
	results, savepoint, err := s.Fill(ctx, opts)
	if err != nil {
		return nil, coded(err)
	}
	txs, err := encodeFilled(results, true)
	if err != nil {
		return nil, err
	}
	return &SessionFilled{Transactions: txs, Savepoint: (*hexutil.Uint64)(savepoint)}, nil
}

func encodeFilled(results []miner.SessionResult, withRaw bool) (_ []byte, err error) {
	txs := make([]SessionFilledTx, len(results))
	for i, r := range results {
		txs[i] = SessionFilledTx{
			Status: r.Receipt.Status, GasUsed: r.Receipt.GasUsed, TxIndex: uint64(r.Receipt.TransactionIndex), Logs: r.Receipt.Logs,
			ReturnData: r.ReturnData, Halt: r.Halt,
		}
		if withRaw {
			if txs[i].Raw, err = r.Tx.MarshalBinary(); err != nil {
				return nil, err
			}
		}
		if len(r.Receipt.Logs) > 0 {
			txs[i].FirstLog = uint64(r.Receipt.Logs[0].Index)
		}
	}
	enc, err := rlp.EncodeToBytes(txs)
	if err != nil {
		return nil, err
	}
	return snappy.Encode(nil, enc), nil
}

// SessionInterrupt ends the running sessionFill, or the next one if none is running.
func (api *SessionAPI) SessionInterrupt(id SessionID) error {
	s, err := api.get(id)
	if err != nil {
		return err
	}
	s.Interrupt()
	return nil
}

// SessionSavepoint marks the place between two transactions.
func (api *SessionAPI) SessionSavepoint(id SessionID) (hexutil.Uint64, error) {
	s, err := api.get(id)
	if err != nil {
		return 0, err
	}
	savepoint, err := s.Savepoint()
	return hexutil.Uint64(savepoint), coded(err)
}

// SessionRollback undoes everything after the savepoint, and removes it.
func (api *SessionAPI) SessionRollback(id SessionID, savepoint hexutil.Uint64) error {
	s, err := api.get(id)
	if err != nil {
		return err
	}
	return coded(s.Rollback(uint64(savepoint)))
}

// SessionRelease removes the savepoint and keeps the changes.
func (api *SessionAPI) SessionRelease(id SessionID, savepoint hexutil.Uint64) error {
	s, err := api.get(id)
	if err != nil {
		return err
	}
	return coded(s.Release(uint64(savepoint)))
}

// SessionAccount reads an account in the block under construction.
func (api *SessionAPI) SessionAccount(id SessionID, addr common.Address) (*SessionAccount, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	nonce, balance, err := s.Account(addr)
	if err != nil {
		return nil, coded(err)
	}
	code, err := s.CodeHash(addr)
	if err != nil {
		return nil, coded(err)
	}
	return &SessionAccount{Nonce: hexutil.Uint64(nonce), Balance: (*hexutil.Big)(balance.ToBig()), CodeHash: code}, nil
}

// SessionCheck fails with CodeCondition if a condition does not hold for the block under construction.
func (api *SessionAPI) SessionCheck(id SessionID, cond types.TransactionConditional) error {
	s, err := api.get(id)
	if err != nil {
		return err
	}
	if err := cond.Validate(); err != nil {
		return sessionErr(CodeCondition, "%w: %w", miner.ErrCondition, err)
	}
	return coded(s.Check(&cond))
}

// SessionStatus describes the block under construction.
func (api *SessionAPI) SessionStatus(id SessionID) (*SessionStatus, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	status, err := s.Status()
	if err != nil {
		return nil, coded(err)
	}
	out := toSessionStatus(status)
	return &out, nil
}

// SessionCommitment returns what operators compare after a step.
func (api *SessionAPI) SessionCommitment(id SessionID) (*SessionCommitment, error) {
	s, err := api.get(id)
	if err != nil {
		return nil, err
	}
	gas, root, err := s.Commitment()
	if err != nil {
		return nil, coded(err)
	}
	return &SessionCommitment{GasUsed: hexutil.Uint64(gas), ReceiptsRoot: root}, nil
}

// SessionPublish makes the block's first transactions the pending ones of the chain: see
// miner.Session.Publish.
func (api *SessionAPI) SessionPublish(id SessionID, txs hexutil.Uint64) error {
	s, err := api.get(id)
	if err != nil {
		return err
	}
	return coded(s.Publish(int(min(uint64(txs), math.MaxInt32))))
}

// SessionSeal makes the block and keeps it for sessionInsert. It closes the session, also
// if it fails.
//
// A caller that knows the block's transactions from earlier answers can send their digest
// (TransactionsDigest). If it is correct, this answer leaves them out.
func (api *SessionAPI) SessionSeal(ctx context.Context, id SessionID, known *common.Hash) (*SessionSealed, error) {
	s, err := api.remove(id)
	if err != nil {
		return nil, err
	}
	block, err := s.Seal(ctx)
	if err != nil {
		if c := new(SessionError); errors.As(coded(err), &c) {
			return nil, c
		}
		return nil, &SessionError{CodeSealFailed, err}
	}
	api.mu.Lock()
	if !api.stopped {
		api.sealed.Add(block.Block.Hash(), block)
	}
	api.mu.Unlock()
	if known == nil || *known != TransactionsDigest(block.Envelope.ExecutionPayload.Transactions) {
		return &SessionSealed{Envelope: block.Envelope}, nil
	}
	short, payload := *block.Envelope, *block.Envelope.ExecutionPayload
	payload.Transactions = [][]byte{}
	short.ExecutionPayload = &payload
	return &SessionSealed{Envelope: &short, Known: true}, nil
}

// TransactionsDigest returns the SHA-256 of a list of transactions. Each is preceded by its length as eight
// bytes, big-endian.
func TransactionsDigest(txs [][]byte) (digest common.Hash) {
	h := sha256.New()
	for _, tx := range txs {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(tx))))
		h.Write(tx)
	}
	h.Sum(digest[:0])
	return digest
}

// SessionInsert stores a block that sessionSeal has made: see
// miner.SealedBlock.Insert. It does nothing if the chain has the block.
func (api *SessionAPI) SessionInsert(hash common.Hash) error {
	defer exitOnFullDisk()
	api.insertMu.Lock()
	defer api.insertMu.Unlock()
	chain := api.eth.BlockChain()
	api.mu.Lock()
	block, ok := api.sealed.Peek(hash)
	api.sealed.Remove(hash) // a state can be committed only once
	api.mu.Unlock()
	if !ok {
		if header := chain.GetHeaderByHash(hash); header != nil && chain.HasBlockAndState(hash, header.Number.Uint64()) {
			return nil
		}
		return sessionErr(CodeUnknownSealedBlock, "unknown sealed block %s: give it to engine_newPayload", hash)
	}
	switch err := block.Insert(); {
	case err == nil:
		return nil
	case errors.Is(err, consensus.ErrUnknownAncestor):
		return &SessionError{CodeUnknownParent, err}
	case errors.Is(err, consensus.ErrPrunedAncestor):
		return &SessionError{CodeParentStateUnavailable, err}
	default:
		return &SessionError{CodeInsertFailed, fmt.Errorf("insert sealed block %d (%s): %w", block.Block.NumberU64(), hash, err)}
	}
}

// SessionDiscard ends the session without a block.
func (api *SessionAPI) SessionDiscard(id SessionID) error {
	s, err := api.remove(id)
	if err != nil {
		return err
	}
	s.Discard()
	return nil
}

func toSessionStatus(s miner.SessionStatus) SessionStatus {
	return SessionStatus{
		Number:    hexutil.Uint64(s.Number),
		Timestamp: hexutil.Uint64(s.Timestamp),
		Parent:    s.Parent,
		BaseFee:   (*hexutil.Big)(s.BaseFee),
		GasLimit:  hexutil.Uint64(s.GasLimit),
		GasUsed:   hexutil.Uint64(s.GasUsed),
		TxCount:   hexutil.Uint64(s.TxCount),
		Extra:     s.Extra,
	}
}

func toSessionTxs(results []miner.SessionResult) []SessionTx {
	out := make([]SessionTx, len(results))
	for i, r := range results {
		out[i] = SessionTx{TxHash: r.Tx.Hash(), Logs: []*types.Log{}, ReturnData: r.ReturnData, Halt: r.Halt, Trace: r.Trace}
		if r.Err != nil {
			out[i].Error = r.Err.Error()
		}
		if r.Receipt == nil {
			continue
		}
		status := hexutil.Uint64(r.Receipt.Status)
		out[i].Status = &status
		out[i].GasUsed = hexutil.Uint64(r.Receipt.GasUsed)
		out[i].CumulativeGasUsed = hexutil.Uint64(r.Receipt.CumulativeGasUsed)
		out[i].DepositNonce, out[i].DepositReceiptVersion = (*hexutil.Uint64)(r.Receipt.DepositNonce), (*hexutil.Uint64)(r.Receipt.DepositReceiptVersion)
		out[i].OpGasRefund = (*hexutil.Uint64)(r.Receipt.OpGasRefund)
		out[i].RollupFee = (*hexutil.Big)(r.RollupFee)
		if len(r.Receipt.Logs) > 0 {
			out[i].Logs = r.Receipt.Logs
		}
		if r.Tx.To() == nil {
			addr := r.Receipt.ContractAddress
			out[i].ContractAddress = &addr
		}
	}
	return out
}
