// Package fees prices a transaction that has run, for all who budget, charge or refund.
package fees

import (
	"cmp"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Paid is what a transaction's sender has paid, in wei.
type Paid struct {
	Tx        *types.Transaction
	Gas       uint64 // that it has run, before any refund
	TipPerGas *big.Int
	Tip       *big.Int
	// Total has the base fee, the tip, and the L1 and operator fees as far as the result has them.
	Total *big.Int
}

// Of prices an included transaction.
func Of(r *engine.TxResult, baseFee *big.Int) (Paid, error) {
	p := Paid{Tx: new(types.Transaction), Gas: r.GasUsed}
	err := p.Tx.UnmarshalBinary(r.Raw)
	if err == nil {
		p.TipPerGas, err = p.Tx.EffectiveGasTip(baseFee)
	}
	if err != nil {
		return p, fmt.Errorf("the engine included transaction %s, which has no price: %w", r.Hash, err)
	}
	if r.GasRefund != nil {
		p.Gas += *r.GasRefund
	}
	p.Tip = For(r.GasUsed, p.TipPerGas)
	p.Total = For(r.GasUsed, baseFee)
	p.Total.Add(p.Total, p.Tip).Add(p.Total, cmp.Or(r.RollupFee, new(big.Int)))
	return p, nil
}

// For returns the cost of gas at a price, as a new number.
func For(gas uint64, price *big.Int) *big.Int {
	wei := new(big.Int).SetUint64(gas)
	return wei.Mul(wei, price)
}
