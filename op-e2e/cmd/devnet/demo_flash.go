package main

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

type flashReport struct {
	Hash   common.Hash `json:"hash"` // of the intent's bundle
	Slot   uint64      `json:"slot"`
	Loan   *big.Int    `json:"loan"` // these two in 10^-18 of the token that prices are in
	Profit *big.Int    `json:"profit"`
	// Refused is why the losing variant failed. It has changed nothing.
	Refused string `json:"losingVariant"`
	// CrossVerified: op-supernode has kept the trade's blocks.
	CrossVerified bool `json:"crossVerified"`
}

// flashLoan: the prices still differ. Somebody without tokens borrows on A, buys there, sells on B and repays, in one call:
// first by an ordinary transaction, then by an intent.
func (s *show) flashLoan(ctx context.Context) error {
	owner := devnet.MustFresh()
	desk, err := s.market.OpenFlashDesk(ctx, s.maker, owner.Address, [2]uint64{chainA, chainB}, ether(1000))
	if err != nil {
		return err
	}
	if _, err := s.d.NewBundle().Tx(s.maker, devnet.Transfer(chainA, 0, owner.Address, ether(2))).Execute(ctx); err != nil {
		return fmt.Errorf("ether for gas: %w", err)
	}
	if err := s.walletLoan(ctx, desk, owner); err != nil {
		return err
	}
	if err := s.d.EnableIntents(ctx, chainA, owner, ether(1)); err != nil {
		return err
	}
	loan := ether(30)
	expected, err := desk.Expect(ctx, loan)
	if err != nil {
		return err
	}
	in, err := s.d.SignIntentV2(ctx, owner, desk.Trade(loan, expected))
	if err != nil {
		return err
	}
	s.say("the same with %s tokens as an intent, whose failure would cost nothing", tokens(loan))
	st, err := s.d.RunIntent(ctx, in)
	if err != nil {
		return err
	}
	if err := s.executed(ctx, "flash loan in one call", st, 2); err != nil {
		return err
	}
	profit, err := s.d.BalanceOf(ctx, chainA, s.market.Quote, owner.Address)
	if err != nil {
		return err
	}
	profit.Sub(profit, s.rep.Wallet.Profit)
	s.rep.FlashLoan = &flashReport{Hash: st.BundleHash, Slot: uint64(*st.Slot), Loan: loan, Profit: profit}
	if profit.Cmp(expected) != 0 {
		return fmt.Errorf("the signer has gained %s of 10^-18 tokens on %d: expected %s", profit, chainA, expected)
	}
	s.say("the signer has %s more", tokens(profit))
	return s.losingLoan(ctx, desk, owner, *in)
}

// losingLoan is the winning intent with a loan that moves the prices too far. It is sent without a simulation.
func (s *show) losingLoan(ctx context.Context, desk *devnet.FlashDesk, owner devnet.Account, in intent.Intent) error {
	before, err := desk.Holdings(ctx, owner.Address)
	if err != nil {
		return err
	}
	s.say("the same with 500 tokens: the sale on %d succeeds, but brings too little to repay", chainB)
	in.Calls = []intent.Call{desk.Trade(ether(500), common.Big0)}
	in.Nonce = new(big.Int).Add(in.Nonce, common.Big1)
	if err := in.Sign(owner.Key); err != nil {
		return err
	}
	st, err := s.d.RunIntent(ctx, &in)
	if err != nil {
		return err
	}
	if st.State != bundlepool.Failed || st.Failure == nil || !strings.Contains(st.Failure.Reason, "too little profit") {
		return fmt.Errorf("the losing intent is %s with %+v: expected it to fail for too little profit", st.State, st.Failure)
	}
	// Anything of it that is somewhere on its way gets two slots to show up.
	if err := s.d.AwaitSlots(ctx, 2); err != nil {
		return err
	}
	after, err := desk.Holdings(ctx, owner.Address)
	if err != nil {
		return err
	}
	if !maps.Equal(before, after) {
		return fmt.Errorf("the losing intent left traces: %v became %v", before, after)
	}
	s.rep.FlashLoan.Refused = st.Failure.Reason
	s.say("no rollup has any of it, and it cost no fee; the signer was told: %s", st.Failure.Reason)
	return nil
}

// flashLoanSafe waits until op-supernode has verified the trades' blocks, each of which is valid only beside the other.
func (s *show) flashLoanSafe(ctx context.Context) error {
	if err := s.awaitSafe(ctx, s.rep.FlashLoan.Slot, true); err != nil {
		return err
	}
	s.rep.FlashLoan.CrossVerified = true
	s.say("op-supernode has verified both halves of each flash loan, up to slot %s", clockOf(s.rep.FlashLoan.Slot))
	return nil
}
