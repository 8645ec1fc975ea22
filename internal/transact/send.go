// Package transact carries out a command's calls: it simulates them, and sends them with a key or writes them for a Safe.
package transact

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
)

const receiptPoll = 200 * time.Millisecond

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

// Send sends a call to the chain with this ID, and waits for its receipt. Errors: ErrFailed, *Revert.
func Send(ctx context.Context, chain *ethclient.Client, id *big.Int, key *ecdsa.PrivateKey, call Call) (common.Hash, error) {
	from := crypto.PubkeyToAddress(key.PublicKey)
	unsigned, err := transaction(ctx, chain, from, call)
	if err != nil {
		return common.Hash{}, err
	}
	tx, err := types.SignNewTx(key, types.LatestSignerForChainID(id), unsigned)
	if err != nil {
		return common.Hash{}, err
	}
	hash := tx.Hash()
	// Only a rollup knows its fee for L1 data, so the chain judges the balance.
	if err := chain.SendTransaction(ctx, tx); err != nil && strings.Contains(err.Error(), "insufficient funds") {
		return hash, fmt.Errorf("%s has too little ether: it needs %s wei, and on a rollup the fee for %d bytes of L1 data (%w)", from, tx.Cost(), tx.Size(), err)
	} else if err != nil {
		return hash, fmt.Errorf("sending transaction %s: %w", hash, err)
	}
	receipt, err := awaitReceipt(ctx, chain, hash)
	if err != nil {
		return hash, fmt.Errorf("transaction %s is sent, and has no receipt yet: look it up before you run this again (%w)", hash, err)
	}
	if receipt.Status != types.ReceiptStatusSuccessful {
		return hash, fmt.Errorf("transaction %s %w, after %d of %d gas", hash, ErrFailed, receipt.GasUsed, tx.Gas())
	}
	return hash, nil
}

func transaction(ctx context.Context, chain *ethclient.Client, from common.Address, call Call) (*types.DynamicFeeTx, error) {
	// A repeated call behind one that is pending would fail and burn its gas, or pay twice. The pending nonce is read
	// first, so that a block in between does not look like a pending transaction.
	pending, err := chain.PendingNonceAt(ctx, from)
	if err != nil {
		return nil, fmt.Errorf("eth_getTransactionCount: %w", err)
	}
	nonce, err := chain.NonceAt(ctx, from, nil)
	if err != nil {
		return nil, fmt.Errorf("eth_getTransactionCount: %w", err)
	}
	if pending > nonce {
		return nil, fmt.Errorf("%s has a pending transaction, which may be this one: wait until it is in a block", from)
	}
	tip, err := chain.SuggestGasTipCap(ctx)
	if err != nil {
		return nil, fmt.Errorf("eth_maxPriorityFeePerGas: %w", err)
	}
	head, err := chain.HeaderByNumber(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("eth_getBlockByNumber: %w", err)
	}
	if head.BaseFee == nil {
		return nil, errors.New("its blocks have no base fee: expected a chain with EIP-1559")
	}
	gas, err := chain.EstimateGas(ctx, call.message(from))
	if err != nil {
		return nil, callError("eth_estimateGas", call, err)
	}
	return &types.DynamicFeeTx{
		Nonce: nonce, To: &call.To, Value: call.Value, Data: call.Data,
		GasTipCap: tip, GasFeeCap: new(big.Int).Add(tip, new(big.Int).Lsh(head.BaseFee, 1)),
		Gas: max(gas, min(gas+gas/5, params.MaxTxGas, head.GasLimit)), // the state may change before it runs
	}, nil
}

// awaitReceipt outlasts errors: clients also answer with one while they index transactions.
func awaitReceipt(ctx context.Context, chain *ethclient.Client, hash common.Hash) (*types.Receipt, error) {
	for {
		receipt, err := chain.TransactionReceipt(ctx, hash)
		if err == nil {
			return receipt, nil
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(receiptPoll):
		}
	}
}
