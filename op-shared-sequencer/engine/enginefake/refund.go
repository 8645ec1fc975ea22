package enginefake

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Refund calls the hook with the name of Execute. The price of gas is the base fee.
func (s *session) Refund(ctx context.Context, raw []byte, wei uint64, agreed bool) (engine.TxResult, error) {
	if err := s.enter(ctx, "execute", true); err != nil {
		return engine.TxResult{}, err
	}
	defer s.e.mu.Unlock()
	if err := s.allowed(raw); err != nil && !agreed {
		return engine.TxResult{Hash: Hash(raw), Raw: raw, Err: err}, nil
	}
	res := s.b.apply(raw)
	if gas := min(wei/BaseFee, res.GasUsed); res.Included() && gas > 0 {
		res.GasUsed, res.GasRefund = res.GasUsed-gas, &gas
		return res, s.b.giveBack(gas)
	}
	return res, nil
}

// giveBack gives gas back to the last transaction.
func (b *building) giveBack(gas uint64) error {
	last := len(b.txs) - 1
	tx, err := b.shared.decode(b.txs[last])
	if err != nil {
		return err
	}
	from, err := types.Sender(b.signer, tx)
	if err != nil {
		return err
	}
	b.state.move(predeploys.BaseFeeVaultAddr, from, new(big.Int).SetUint64(gas*BaseFee))
	if tip, _ := tx.EffectiveGasTip(big.NewInt(BaseFee)); tip.Sign() > 0 {
		b.state.move(b.attrs.SuggestedFeeRecipient, from, tip.Mul(tip, new(big.Int).SetUint64(gas)))
	}
	r := *b.receipts[last]
	r.GasUsed, r.CumulativeGasUsed = r.GasUsed-gas, r.CumulativeGasUsed-gas
	b.gasUsed -= gas
	b.receipts = append(slices.Clone(b.receipts[:last]), &r)
	b.refunds = append(slices.Clip(b.refunds), types.GasRefund{Index: uint64(last), Gas: gas})
	return nil
}

// addPostExec adds the transaction that has the block's refunds, if there are any.
func (b *building) addPostExec() {
	if len(b.refunds) == 0 {
		return
	}
	raw, err := sequence.PostExec(b.number(), b.refunds)
	if err != nil { // numbers always have an RLP form
		panic(err)
	}
	b.txs = append(b.txs, raw)
	b.receipts = append(b.receipts, &types.Receipt{
		Type: types.PostExecTxType, Status: types.ReceiptStatusSuccessful, CumulativeGasUsed: b.gasUsed, TxHash: Hash(raw),
		BlockNumber: new(big.Int).SetUint64(b.number()), TransactionIndex: uint(len(b.txs) - 1),
	})
}

// replay runs the transactions of a sealed block.
func (b *building) replay(txs []eth.Data) error {
	decoded := make([]*types.Transaction, len(txs))
	for i, raw := range txs {
		var err error
		if decoded[i], err = b.shared.decode(raw); err != nil {
			return err
		}
	}
	refunds, err := types.GasRefunds(b.number(), decoded)
	if err != nil {
		return err
	}
	for i, raw := range txs {
		if decoded[i].Type() == types.PostExecTxType {
			continue // seal adds it
		}
		res := b.apply(raw)
		if res.Err != nil {
			return res.Err
		}
		if len(refunds) == 0 || refunds[0].Index != uint64(i) {
			continue
		}
		if refunds[0].Gas > res.GasUsed {
			return fmt.Errorf("refund of %d gas for a transaction that used %d", refunds[0].Gas, res.GasUsed)
		}
		if err := b.giveBack(refunds[0].Gas); err != nil {
			return err
		}
		refunds = refunds[1:]
	}
	return nil
}
