package stock

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// A client lists a conditional transaction without its condition. So such transactions come here and never reach the
// client, and a client that accepts them itself is refused.

const (
	maxConditionalSize = 128 << 10 // bytes, as in the clients' pools
	maxNonceAhead      = 64
)

// SendConditional adds a transaction that blocks may take only while its condition holds. It is dropped when a fill finds
// that the condition fails. Errors about the condition wrap engine.ErrCondition.
func (e *Engine) SendConditional(ctx context.Context, tx *types.Transaction, cond *types.TransactionConditional) error {
	if cost := cond.Cost(); cost > params.TransactionConditionalMaxCost {
		return fmt.Errorf("%w: it costs %d, expected at most %d", engine.ErrCondition, cost, params.TransactionConditionalMaxCost)
	}
	head := e.chain.CurrentBlock()
	if err := errors.Join(cond.Validate(), head.CheckTransactionConditional(cond)); err != nil {
		return fmt.Errorf("%w: %w", engine.ErrCondition, err)
	}
	// The state here has no storage roots, so the miner gets the condition without them.
	rest := *cond
	rest.KnownAccounts = maps.Clone(cond.KnownAccounts)
	h := &held{roots: map[common.Address]common.Hash{}, rootsAt: head.Hash()}
	for addr, known := range cond.KnownAccounts {
		if root, ok := known.Root(); ok {
			h.roots[addr] = root
			delete(rest.KnownAccounts, addr)
		}
	}
	if err := e.admit(head, tx, &rest); err != nil {
		return err
	}
	if err := e.checkRoots(ctx, head.Hash(), h.roots); err != nil {
		return err
	}
	tx.SetConditional(&rest)
	e.ReadAhead(ctx, []*types.Transaction{tx})
	return e.mirror.hold(tx, h)
}

// admit applies the rules of a pool, and the condition on storage slots, to the state after a block.
func (e *Engine) admit(head *types.Header, tx *types.Transaction, cond *types.TransactionConditional) error {
	signer := e.mirror.signer
	err := txpool.ValidateTransaction(tx, head, signer, &txpool.ValidationOptions{
		Config: e.config, MaxSize: maxConditionalSize, MinTip: new(big.Int),
		Accept: 1<<types.LegacyTxType | 1<<types.AccessListTxType | 1<<types.DynamicFeeTxType | 1<<types.SetCodeTxType,
	})
	if err != nil {
		return err
	}
	if !tx.Protected() {
		return errors.New("the transaction has no chain ID: expected replay protection (EIP-155)")
	}
	db, err := e.chain.StateAt(head.Root)
	if err != nil {
		return err
	}
	rules := &txpool.ValidationOptionsWithState{
		State:               db,
		FirstNonceGap:       func(from common.Address) uint64 { return db.GetNonce(from) + maxNonceAhead },
		ExistingExpenditure: func(common.Address) *big.Int { return new(big.Int) },
		ExistingCost:        func(common.Address, uint64) *big.Int { return nil },
	}
	if cost := types.NewTotalRollupCostFunc(e.config, db); cost != nil {
		rules.RollupCostFn = func(tx types.RollupTransaction) *uint256.Int { return cost(tx, head.Time) }
	}
	if err = txpool.ValidateTransactionWithState(tx, signer, rules); err == nil {
		if err = db.CheckTransactionConditional(cond); err != nil {
			err = fmt.Errorf("%w: %w", engine.ErrCondition, err)
		}
	}
	if db.Error() != nil {
		return db.Error() // what could not be read has counted as zero
	}
	return err
}

func (e *Engine) checkRoots(ctx context.Context, block common.Hash, roots map[common.Address]common.Hash) error {
	for addr, root := range roots {
		if err := e.checkRoot(ctx, block, addr, root); err != nil {
			return err
		}
	}
	return nil
}

// watchRoots checks the conditions on storage roots at each new head, until ctx ends. No fill waits for that: it leaves out
// the transactions that are not checked yet.
func (e *Engine) watchRoots(ctx context.Context) {
	for {
		select {
		case <-e.mirror.reset:
		case <-ctx.Done():
			return
		}
		head, waiting := e.mirror.unchecked()
		for _, t := range waiting {
			switch err := e.checkRoots(ctx, head, t.held.roots); {
			case err == nil:
				e.mirror.checked(t, head)
			case errors.Is(err, engine.ErrCondition):
				t.tx.SetRejected()
			default:
				e.log.Debug("A conditional transaction waits for the next block", "tx", t.tx.Hash(), "err", err)
			}
		}
	}
}

// conditions fails if the client accepts conditional transactions.
func (x *examination) conditions(ctx context.Context) error {
	err := upgrades.RefusesConditions(ctx, x.public.CallContext)
	if errors.Is(err, upgrades.ErrConditions) || err != nil && !answered(err) {
		return err
	}
	if err != nil {
		x.Unchecked = append(x.Unchecked, "whether its client takes conditional transactions ("+explain(err)+"): make sure that it has neither "+
			"--rollup.enable-tx-conditional (op-reth) nor --rollup.sequencertxconditionalenabled (op-geth)")
	}
	return nil
}
