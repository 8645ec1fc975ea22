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
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"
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
		MaxTime:  api.duration(args.MaxMs),
		MinRun:   api.duration(args.MinRunMs),
		Patience: api.duration(args.PatienceMs),
		Interop:  args.Interop,
		Skip:     miner.AnyOf(args.Skip),
		Reject:   miner.AnyOf(args.Reject),
	}
	if target := args.Target; target != nil {
		opts.EnoughGas = uint64(target.Gas)
		opts.MinTime = api.duration(target.MinMs)
		opts.MaxTime = api.duration(target.MaxMs)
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

// duration converts milliseconds, up to the lifetime of a session.
func (api *SessionAPI) duration(ms hexutil.Uint64) time.Duration {
	return time.Duration(min(uint64(ms), uint64(api.cfg.MaxAge/time.Millisecond))) * time.Millisecond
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

// SessionDiscard ends the session without a block.
func (api *SessionAPI) SessionDiscard(id SessionID) error {
	s, err := api.remove(id)
	if err != nil {
		return err
	}
	s.Discard()
	return nil
}
