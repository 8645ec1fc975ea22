package gateway

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// sender is an account with its transactions in the mempool.
type sender struct {
	engine.Account
	agreed bool // the account is as of the agreed subblocks, and not only of the sealed head
	pooled map[uint64]*types.Transaction
}

// senderOf asks the client for what the engine's trial has not told.
func (s *server) senderOf(ctx context.Context, tx *signed, told engine.Offered) (from sender, err error) {
	if told.Pooled != nil {
		from.pooled, err = byNonce(told.Pooled)
	} else {
		from.pooled, err = s.mempool(ctx, tx.from)
	}
	from.Account = engine.Account{Nonce: told.Nonce, Balance: told.Balance.ToInt()}
	from.agreed = told.Balance != nil
	if err != nil || from.agreed {
		return from, err
	}
	var balance hexutil.Big // before the nonce, so that a block in between has no transaction counted twice
	if err := s.chain.Ask(ctx, &balance, "eth_getBalance", tx.from, "latest"); err != nil {
		return from, err
	}
	from.Balance = balance.ToInt()
	from.Nonce, err = s.chain.Nonce(ctx, tx.from, "latest")
	return from, err
}

func byNonce(encoded []hexutil.Bytes) (map[uint64]*types.Transaction, error) {
	txs := map[uint64]*types.Transaction{}
	for _, raw := range encoded {
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(raw); err != nil {
			return nil, fmt.Errorf("reading the sender's transactions in the mempool: %w", err)
		}
		txs[tx.Nonce()] = tx
	}
	return txs, nil
}

// admit refuses what a mempool would, with op-geth's errors, which wallets recognise. It returns the sender's waiting
// transactions that run before this one.
func (s *server) admit(ctx context.Context, tx *signed, from sender) ([]*types.Transaction, error) {
	if fee, _ := new(big.Rat).SetFrac(fees.For(tx.Gas(), tx.GasFeeCap()), big.NewInt(params.Ether)).Float64(); s.FeeCap > 0 && fee > s.FeeCap {
		return nil, fmt.Errorf("tx fee (%.2f ether) exceeds the configured cap (%.2f ether)", fee, s.FeeCap)
	}
	for _, tips := range s.Tips([]sequence.ChainID{s.chain.ID}) {
		if least := tips.Minimum.ToInt(); tx.GasTipCapIntCmp(least) < 0 {
			return nil, fmt.Errorf("%w: gas tip cap %s, minimum needed %s", txpool.ErrTxGasPriceTooLow, tx.GasTipCap(), least)
		}
	}
	next, pooled := from.Nonce, from.pooled
	var rival *types.Transaction
	switch sameNonce := s.Pool.WalletTxByNonce(s.chain.ID, tx.from, tx.Nonce()); {
	case sameNonce != nil && sameNonce.State == bundlepool.Pending:
		rival = sameNonce.Tx
	case sameNonce.Live():
		next = max(next, tx.Nonce()+1)
	case sameNonce == nil || sameNonce.State != bundlepool.Undone:
		rival = pooled[tx.Nonce()]
	}
	err := s.affords(tx, pooled, engine.Account{Nonce: next, Balance: from.Balance})
	if !from.agreed && errors.Is(err, core.ErrInsufficientFunds) { // ether may have arrived in the open block
		q := s.query(&ethrpc.Call{From: tx.from, To: new(common.Address)}, synccall.Query{Sent: true})
		if agreed, busy := s.Sequencer.Query(ctx, q); busy == nil && agreed.Sender.Balance != nil {
			err = s.affords(tx, pooled, agreed.Sender)
		}
	}
	if err == nil && rival != nil && rival.Hash() != tx.Hash() && !bundlepool.Outbids(tx.Transaction, rival) {
		err = txpool.ErrReplaceUnderpriced
	}
	earlier, _ := s.queue(tx.from, pooled, next, tx.Nonce())
	return earlier, err
}

// affords says whether an account can still send a transaction, and pay for it with all others that can run.
func (s *server) affords(tx *signed, pooled map[uint64]*types.Transaction, sender engine.Account) error {
	if tx.Nonce() < sender.Nonce {
		return fmt.Errorf("%w: next nonce %d, tx nonce %d", core.ErrNonceTooLow, sender.Nonce, tx.Nonce())
	}
	prices, _ := s.Prices(s.chain.ID)
	cost := func(tx *types.Transaction) *big.Int {
		return new(big.Int).Add(tx.Cost(), prices.Rollup(tx.RollupCostData(), tx.Gas()))
	}
	own, queued := cost(tx.Transaction), new(big.Int)
	others, _ := s.queue(tx.from, pooled, sender.Nonce, math.MaxUint64)
	for _, other := range others {
		if other.Nonce() != tx.Nonce() {
			queued.Add(queued, cost(other))
		}
	}
	if over := new(big.Int).Add(own, queued); over.Sub(over, sender.Balance).Sign() > 0 {
		return fmt.Errorf("%w: balance %s, queued cost %s, tx cost %s, overshot %s", core.ErrInsufficientFunds, sender.Balance, queued, own, over)
	}
	return nil
}
