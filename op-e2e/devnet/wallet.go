package devnet

import (
	"context"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
)

func (tx Tx) message(from common.Address) ethereum.CallMsg {
	return ethereum.CallMsg{From: from, To: &tx.To, Value: tx.Value, Data: tx.Data, AccessList: tx.AccessList}
}

// Read is eth_call at the chain's gateway.
func (d *Devnet) Read(ctx context.Context, from common.Address, tx Tx) ([]byte, error) {
	return ethclient.NewClient(overHTTP(d.GatewayURL(tx.Chain))).CallContract(ctx, tx.message(from), nil)
}

// Transact does what a wallet does that knows only the chain's gateway: it asks for the nonce and the gas, sends, and
// waits for the receipt. A revert is an error.
func (d *Devnet) Transact(ctx context.Context, from Account, tx Tx) (_ *types.Receipt, err error) {
	c := ethclient.NewClient(overHTTP(d.GatewayURL(tx.Chain)))
	if tx.Nonce, err = c.PendingNonceAt(ctx, from.Address); err != nil {
		return nil, err
	}
	if tx.Gas, err = c.EstimateGas(ctx, tx.message(from.Address)); err != nil {
		return nil, fmt.Errorf("estimate gas on chain %d: %w", tx.Chain, err)
	}
	signed, err := from.Sign(tx)
	if err != nil {
		return nil, err
	}
	return mine(ctx, c, signed)
}

// EnableIntents prepares an account for intents of the second router: one transaction delegates it by EIP-7702, and
// makes its deposit for fees.
func (d *Devnet) EnableIntents(ctx context.Context, chain uint64, user Account, deposit *big.Int) error {
	nonce, err := d.Nonce(ctx, chain, user.Address)
	if err != nil {
		return err
	}
	tx := RouterDeposit(chain, user.Address, deposit).enabling(user, nonce+1) // the transaction takes its nonce first
	tx.Nonce = nonce
	signed, err := user.Sign(tx)
	if err != nil {
		return err
	}
	_, err = mine(ctx, d.Client(chain), signed)
	return err
}

// mine sends a transaction, and waits until it has succeeded in a sealed block.
func mine(ctx context.Context, c *ethclient.Client, tx *types.Transaction) (*types.Receipt, error) {
	if err := c.SendTransaction(ctx, tx); err != nil {
		return nil, err
	}
	return AwaitSuccess(ctx, c, tx)
}

// AwaitSuccess waits until a transaction is in a sealed block. A revert is an error.
func AwaitSuccess(ctx context.Context, c *ethclient.Client, tx *types.Transaction) (*types.Receipt, error) {
	var receipt *types.Receipt
	if err := WaitFor(ctx, fmt.Sprintf("transaction %s on chain %d", tx.Hash(), tx.ChainId()), func(ctx context.Context) (bool, error) {
		r, err := c.TransactionReceipt(ctx, tx.Hash())
		receipt = r
		return err == nil && r.BlockHash != (common.Hash{}), nil
	}); err != nil {
		return nil, err
	}
	if receipt.Status != types.ReceiptStatusSuccessful {
		return nil, fmt.Errorf("transaction %s reverted on chain %d", tx.Hash(), tx.ChainId())
	}
	return receipt, nil
}
