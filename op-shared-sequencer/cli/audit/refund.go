package audit

import (
	"fmt"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Refund is gas that a leader gave back, as a bundle asked for it.
type Refund struct {
	Slot   sequence.Slot    `json:"slot"`
	Chain  sequence.ChainID `json:"chainId"`
	Block  uint64           `json:"block"`
	Tx     common.Hash      `json:"tx"`
	Gas    uint64           `json:"gas"`
	Wei    *big.Int         `json:"wei"` // without the operator fee, which the ledger does not have
	Bundle common.Hash      `json:"bundle"`
}

// rebate is what a bundle promises to a transaction of the block.
type rebate struct {
	subblock int
	wei      uint64
	bundle   common.Hash
}

// splitRefunds returns the block's transactions without the one that has its refunds, and compares the refunds with
// what the bundles promise. Less may go back: the block may have given enough to others.
func (b *blockAudit) splitRefunds(txs []eth.Data) []eth.Data {
	content := sequence.WithoutPostExec(txs)
	if len(content) == len(txs) {
		return txs
	}
	decoded := make([]*types.Transaction, len(txs))
	for i, raw := range txs {
		if decoded[i] = new(types.Transaction); decoded[i].UnmarshalBinary(raw) != nil {
			decoded[i] = types.NewTx(&types.DepositTx{}) // add has reported it, if it is none
		}
	}
	refunds, err := types.GasRefunds(b.seal.Number, decoded)
	if err != nil {
		b.wrong(b.last, KindRefund, "%v", err)
		return content
	}
	for _, r := range refunds {
		b.checkRefund(decoded[r.Index], r)
	}
	return content
}

// checkRefund compares a refund with the rebate of its bundle. How much gas the transaction used is not in the ledger.
func (b *blockAudit) checkRefund(tx *types.Transaction, r types.GasRefund) {
	promised, ok := b.rebates[r.Index]
	if !ok {
		b.wrong(b.last, KindRefund, "transaction %s got %d gas back, and no bundle follows it", tx.Hash(), r.Gas)
		return
	}
	wei := new(big.Int).Mul(b.price(tx), new(big.Int).SetUint64(r.Gas))
	if wei.Cmp(new(big.Int).SetUint64(promised.wei)) > 0 {
		b.wrong(promised.subblock, KindRefund, "transaction %s got %s wei back, bundle %s promises %d", tx.Hash(), wei, promised.bundle, promised.wei)
	}
	b.report.RefundCount++
	if b.report.RefundCount <= maxListed {
		b.report.Refunds = append(b.report.Refunds, Refund{
			Slot: b.record.Slot(), Chain: b.opening.Chain, Block: b.seal.Number, Tx: tx.Hash(), Gas: r.Gas, Wei: wei, Bundle: promised.bundle,
		})
	}
}

// price is what a transaction pays for gas, in wei.
func (b *blockAudit) price(tx *types.Transaction) *big.Int {
	tip, err := tx.EffectiveGasTip(b.baseFee)
	if err != nil { // the block could not have it
		return new(big.Int)
	}
	return tip.Add(tip, b.baseFee)
}

func (r *Report) writeRefunds(b *strings.Builder) {
	if len(r.Refunds) == 0 {
		return
	}
	fmt.Fprint(b, "\ngas given back to transactions that a bundle followed:\n")
	for _, f := range r.Refunds[:min(shown, len(r.Refunds))] {
		fmt.Fprintf(b, "slot %d, chain %s, block %d: %d gas (%s wei) to %s, from bundle %s\n", f.Slot, f.Chain, f.Block, f.Gas, f.Wei, f.Tx, f.Bundle)
	}
	writeRest(b, r.RefundCount)
}
