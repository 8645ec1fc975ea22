package devnet

import (
	"context"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
)

// Relayed is a message that a plain transaction sent.
type Relayed struct {
	Transaction common.Hash
	Sent        uint64 // timestamp of the block that sent it
	Executed    uint64 // and of the one that executed it
}

// SendMessage sends a plain transaction with a message that gives ETH to an account on another
// chain, which has none, and waits until it has it.
func (d *Devnet) SendMessage(ctx context.Context, from Account, tx Tx, to common.Address, on uint64) (*Relayed, error) {
	c := d.Client(tx.Chain)
	dest, err := d.Eth(on)
	if err != nil {
		return nil, err
	}
	if tx.Nonce, err = d.Nonce(ctx, tx.Chain, from.Address); err != nil {
		return nil, err
	}
	signed, err := from.Sign(tx)
	if err != nil {
		return nil, err
	}
	receipt, err := mine(ctx, c, signed)
	if err != nil {
		return nil, err
	}
	sent, err := c.HeaderByHash(ctx, receipt.BlockHash)
	if err != nil {
		return nil, err
	}
	out := &Relayed{Transaction: signed.Hash(), Sent: sent.Time}
	// The first block in which the account has something.
	var at *big.Int
	if err := WaitFor(ctx, fmt.Sprintf("%s to have something on chain %d", to, on), func(ctx context.Context) (bool, error) {
		head, err := dest.HeaderByNumber(ctx, nil)
		if err != nil {
			return false, err
		}
		balance, err := dest.BalanceAt(ctx, to, head.Number)
		at = head.Number
		return err == nil && balance.Sign() > 0, err
	}); err != nil {
		return nil, err
	}
	for ; ; at.Sub(at, common.Big1) {
		head, err := dest.HeaderByNumber(ctx, at)
		if err != nil {
			return nil, err
		}
		balance, err := dest.BalanceAt(ctx, to, at)
		if err != nil {
			return nil, err
		}
		if balance.Sign() == 0 {
			return out, nil
		}
		out.Executed = head.Time
	}
}
