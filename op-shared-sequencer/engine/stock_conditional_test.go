package engine_test

import (
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

func latchHas(value byte) *types.TransactionConditional {
	return &types.TransactionConditional{KnownAccounts: types.KnownAccounts{latch: {StorageSlots: map[common.Hash]common.Hash{{}: {31: value}}}}}
}

func latchRoot(root common.Hash) *types.TransactionConditional {
	return &types.TransactionConditional{KnownAccounts: types.KnownAccounts{latch: {StorageRoot: &root}}}
}

func (p *poolRig) sendIf(tx *types.Transaction, cond *types.TransactionConditional) *types.Transaction {
	p.t.Helper()
	require.NoError(p.t, p.engine.SendConditional(ctxFor(p.t), tx, cond))
	return tx
}

func TestStockConditional(t *testing.T) {
	p := newPoolRig(t)
	p.block()
	// Each waits for its sender's first nonce, so it outlasts a block, and a copy of the client's pool.
	bySlot := p.sendIf(p.transfer(0, 1, 8), latchHas(0))
	byRoot := p.sendIf(p.transfer(1, 1, 6), latchRoot(types.EmptyRootHash))
	p.sendIf(p.transfer(2, 1, 4), &types.TransactionConditional{BlockNumberMax: big.NewInt(2)})
	p.block()
	first := []*types.Transaction{p.transfer(0, 0, 9), p.transfer(1, 0, 7), p.transfer(2, 0, 5)}
	p.noBodies.Store(true)
	p.noHashes.Store(true)
	p.send(first...)
	p.block(first[0], bySlot, first[1], byRoot, first[2])

	// A slot counts from the transaction that changes it, a root from the next block.
	p.sendIf(p.transfer(0, 3, 1), latchHas(0))
	byRoot = p.sendIf(p.transfer(1, 3, 1), latchRoot(types.EmptyRootHash))
	change := p.chain.Tx(0, &types.DynamicFeeTx{Nonce: 2, To: &latch, Gas: 100_000})
	p.send(change)
	p.block(change)
	gap := p.transfer(1, 2, 1)
	p.send(gap)
	p.block(gap)
	p.await(false, byRoot)

	// The nonces of failed ones are free again.
	p.block(p.sendIf(p.transfer(0, 3, 1), latchHas(1)))
}

func TestStockConditionalAdmission(t *testing.T) {
	p := newPoolRig(t)
	p.block()
	always := new(types.TransactionConditional)
	waiting, plain := p.sendIf(p.transfer(0, 0, 100), always), p.transfer(1, 0, 1)
	p.send(plain)
	p.await(true, plain)
	tooMuch := p.chain.Tx(2, &types.DynamicFeeTx{To: &latch, Gas: params.TxGas, Value: new(big.Int).Lsh(common.Big1, 100)})
	for name, tt := range map[string]struct {
		tx   *types.Transaction
		cond *types.TransactionConditional
		want error
	}{
		"slot":        {p.transfer(2, 0, 1), latchHas(1), engine.ErrCondition},
		"root":        {p.transfer(2, 0, 1), latchRoot(common.Hash{1}), engine.ErrCondition},
		"too late":    {p.transfer(2, 0, 1), &types.TransactionConditional{BlockNumberMax: new(big.Int)}, engine.ErrCondition},
		"far nonce":   {p.transfer(2, 65, 1), always, core.ErrNonceTooHigh},
		"no funds":    {tooMuch, always, core.ErrInsufficientFunds},
		"deposit":     {types.NewTx(&types.DepositTx{Gas: 100_000}), always, core.ErrTxTypeNotSupported},
		"again":       {p.transfer(0, 0, 100), always, txpool.ErrAlreadyKnown},
		"underpriced": {p.transfer(0, 0, 109), always, txpool.ErrReplaceUnderpriced},
	} {
		require.ErrorIs(t, p.engine.SendConditional(ctxFor(t), tt.tx, tt.cond), tt.want, name)
	}
	require.ErrorContains(t, p.engine.SendConditional(ctxFor(t), p.transfer(1, 0, 50), always), "replace it with eth_sendRawTransaction")

	replacement := p.sendIf(p.transfer(0, 0, 120), always)
	p.await(false, waiting)
	p.sendIf(p.transfer(2, 0, 50), always)
	cancel := p.transfer(2, 0, 2)
	p.send(cancel)
	p.block(replacement, cancel, plain)
}
