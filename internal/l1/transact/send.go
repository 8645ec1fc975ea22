// Package transact carries out a command's calls: it simulates them, and sends them with a key or writes them for a Safe.
package transact

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-service/txmgr"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

const (
	poll = 500 * time.Millisecond
	// patience is how long a transaction may be pending before its fees are raised: over two blocks of L1.
	patience = 30 * time.Second
	// nonceReads reach several nodes of a balancer.
	nonceReads = 4
)

// Call is a transaction without its sender.
type Call struct {
	What  string // for people, as an imperative
	To    common.Address
	Value *big.Int // nil: none
	Data  []byte
}

func (c Call) message(from common.Address) ethereum.CallMsg {
	return ethereum.CallMsg{From: from, To: &c.To, Value: c.Value, Data: c.Data}
}

// ErrFailed says that a transaction is in a block, and has reverted.
var ErrFailed = errors.New("failed")

// Chain is an ethclient.Client.
type Chain interface {
	txmgr.ETHBackend
	TransactionByHash(ctx context.Context, hash common.Hash) (_ *types.Transaction, pending bool, _ error)
	EstimateGasAtBlock(ctx context.Context, msg ethereum.CallMsg, block *big.Int) (uint64, error)
}

// Sender sends calls one after the other, until one fails. It remembers how far it is, as the next node behind a balancer
// may not have the last block.
type Sender struct {
	Chain Chain
	ID    *big.Int // of the chain
	Key   keys.Key

	nonce uint64
	block *big.Int // that has the last call; nil before the first
}

// Send sends a single call: see [Sender.Send].
func Send(ctx context.Context, chain Chain, id *big.Int, key keys.Key, call Call) (common.Hash, error) {
	return (&Sender{Chain: chain, ID: id, Key: key}).Send(ctx, call)
}

func (s *Sender) from() common.Address { return s.Key.Address() }

// Send sends a call, and waits for its receipt. Errors: ErrFailed, *Revert.
func (s *Sender) Send(ctx context.Context, call Call) (common.Hash, error) {
	if s.block == nil {
		if err := s.findNonce(ctx); err != nil {
			return common.Hash{}, err
		}
	}
	gas, err := s.gasLimit(ctx, call)
	for begin := time.Now(); err != nil; gas, err = s.gasLimit(ctx, call) {
		if _, reverts := errors.AsType[*Revert](err); reverts || s.block == nil || time.Since(begin) > 2*patience || !pause(ctx, poll) {
			return common.Hash{}, err
		}
	}
	receipt, err := s.publish(ctx, call, gas)
	if err != nil {
		return common.Hash{}, err
	}
	s.nonce, s.block = s.nonce+1, receipt.BlockNumber
	if receipt.Status != types.ReceiptStatusSuccessful {
		return receipt.TxHash, fmt.Errorf("transaction %s %w, after %d of %d gas", receipt.TxHash, ErrFailed, receipt.GasUsed, gas)
	}
	return receipt.TxHash, nil
}

// findNonce refuses an account with a pending transaction. That may be somebody else's, which must not be replaced. Or it
// is an earlier run's, and a repeated call behind it would burn its gas, or pay twice.
func (s *Sender) findNonce(ctx context.Context) error {
	// The pending nonce is read first, so that a block in between does not look like a pending transaction.
	pending, err := s.Chain.PendingNonceAt(ctx, s.from())
	if err != nil {
		return fmt.Errorf("eth_getTransactionCount: %w", err)
	}
	if err := s.readNonce(ctx); err != nil || pending <= s.nonce {
		return err
	}
	return fmt.Errorf("%s has a pending transaction with nonce %d, which may be an earlier run's: wait until it is in a block, or cancel it with a wallet. "+
		"Then run this again, unless that has done it", s.from(), s.nonce)
}

func (s *Sender) readNonce(ctx context.Context) error {
	for range nonceReads {
		nonce, err := s.Chain.NonceAt(ctx, s.from(), nil)
		if err != nil {
			return fmt.Errorf("eth_getTransactionCount: %w", err)
		}
		s.nonce = max(s.nonce, nonce)
	}
	return nil
}

// gasLimit names the last call's block, so that a node without it fails instead of estimating on an older state.
func (s *Sender) gasLimit(ctx context.Context, call Call) (uint64, error) {
	head, err := s.Chain.HeaderByNumber(ctx, nil)
	if err != nil {
		return 0, fmt.Errorf("eth_getBlockByNumber: %w", err)
	}
	if head.BaseFee == nil {
		return 0, errors.New("its blocks have no base fee: expected a chain with EIP-1559")
	}
	gas, err := s.Chain.EstimateGasAtBlock(ctx, call.message(s.from()), s.block)
	if err != nil {
		return 0, callError("eth_estimateGas", call, err)
	}
	most := head.GasLimit
	if gas <= params.MaxTxGas { // a higher estimate shows that the chain allows more, as it does with EIP-8037
		most = min(most, params.MaxTxGas)
	}
	return max(gas, min(gas+gas/5, most)), nil // the state may change before it runs
}

// pause returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
