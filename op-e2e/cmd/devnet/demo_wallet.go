package main

import (
	"context"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

type walletReport struct {
	Transaction common.Hash `json:"transaction"` // on the first rollup
	Slot        uint64      `json:"slot"`
	Profit      *big.Int    `json:"profit"` // in 10^-18 of the token that prices are in
}

// walletLoan is the flash loan by an ordinary transaction. Its sender has prepared nothing, and knows only A's gateway.
func (s *show) walletLoan(ctx context.Context, desk *devnet.FlashDesk, owner devnet.Account) error {
	loan := ether(20)
	answer, err := s.d.Read(ctx, owner.Address, desk.Tx("expect", loan))
	if err != nil {
		return err
	}
	expected := new(big.Int).SetBytes(answer)
	s.say("synchronous call: eth_call at the gateway of %d reads the pool on %d, and says that a flash loan of %s tokens gains %s", chainA, chainB, tokens(loan), tokens(expected))
	s.say("one ordinary transaction: borrow and buy on %d, sell on %d, repay on %d before the lender's call returns", chainA, chainB, chainA)
	receipt, err := s.d.Transact(ctx, owner, desk.Tx("trade", loan, expected))
	if err != nil {
		return err
	}
	st, err := s.bundleOf(ctx, receipt.TxHash)
	if err != nil {
		return err
	}
	// The leader's transactions before and after it, and one on B.
	if err := s.executed(ctx, "flash loan from a wallet", st, 4); err != nil {
		return err
	}
	profit, err := s.d.BalanceOf(ctx, chainA, s.market.Quote, owner.Address)
	if err != nil {
		return err
	}
	s.rep.Wallet = &walletReport{Transaction: receipt.TxHash, Slot: uint64(*st.Slot), Profit: profit}
	if profit.Cmp(expected) != 0 {
		return fmt.Errorf("the sender has %s of 10^-18 tokens on %d: expected %s", profit, chainA, expected)
	}
	s.say("the lender is repaid with its fee, and the sender, who had no tokens, has %s", tokens(profit))
	return nil
}

// bundleOf lists the transactions of all chains that belong to one, as a bundle under its hash.
func (s *show) bundleOf(ctx context.Context, tx common.Hash) (*rpc.BundleStatus, error) {
	// The other chain's client may get its block a moment later.
	if err := s.d.AwaitSlots(ctx, 1); err != nil {
		return nil, err
	}
	found, err := s.d.RPC().TraceTransaction(ctx, tx)
	if err != nil {
		return nil, err
	}
	st := &rpc.BundleStatus{BundleHash: tx, State: bundlepool.Executed, Slot: &found.Slot}
	for _, part := range found.Transactions {
		st.Items = append(st.Items, rpc.Item{ChainID: part.ChainID, TxHash: part.Hash, BlockNumber: part.BlockNumber})
	}
	return st, nil
}
