package main

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// ethBundle: the user sends ETH from A to a new account on B, which spends it there.
func (s *show) ethBundle(ctx context.Context) error {
	fresh := devnet.MustFresh()
	s.say("bundle 1: send 1 ETH on %d, relay it to a new account on %d, spend half of it there", chainA, chainB)
	st, err := s.d.NewBundle().
		Tx(s.user, devnet.SendETH(chainA, 0, fresh.Address, chainB, ether(1))).
		Relay(chainB).
		Tx(fresh, devnet.Transfer(chainB, 0, s.user.Address, new(big.Int).Div(ether(1), big.NewInt(2)))).
		Run(ctx)
	if err != nil {
		return err
	}
	if err := s.executed(ctx, "bridge ETH and spend it", st, 3); err != nil {
		return err
	}
	left, err := s.d.Balance(ctx, chainB, fresh.Address)
	if err != nil {
		return err
	}
	if left.Sign() == 0 || left.Cmp(ether(1)) >= 0 {
		return fmt.Errorf("the new account has %s wei on %d: expected what is left of 1 ETH after spending half", left, chainB)
	}
	return nil
}

// tokenBundle: the same with an ERC-7802 token that the user makes on A first.
func (s *show) tokenBundle(ctx context.Context) error {
	friend := devnet.MustFresh()
	token, amount := s.d.Genesis().TestTokenV2, big.NewInt(1000)
	half := new(big.Int).Div(amount, big.NewInt(2))
	before, err := s.d.BalanceOf(ctx, chainB, token, s.user.Address)
	if err != nil {
		return err
	}
	s.say("bundle 2: make 1000 ERC-7802 tokens on %d, send them, relay them to %d, pass half on there", chainA, chainB)
	st, err := s.d.NewBundle().
		Tx(s.user, devnet.MintToken(chainA, 0, token, s.user.Address, amount)).
		Tx(s.user, devnet.SendTokenV2(chainA, 0, token, s.user.Address, chainB, amount)).
		Relay(chainB).
		Tx(s.user, devnet.TransferToken(chainB, 0, token, friend.Address, half)).
		Run(ctx)
	if err != nil {
		return err
	}
	if err := s.executed(ctx, "bridge a token and spend it", st, 4); err != nil {
		return err
	}
	after, err := s.d.BalanceOf(ctx, chainB, token, s.user.Address)
	if err != nil {
		return err
	}
	got, err := s.d.BalanceOf(ctx, chainB, token, friend.Address)
	if err != nil {
		return err
	}
	if kept := new(big.Int).Sub(after, before); kept.Cmp(half) != 0 || got.Cmp(half) != 0 {
		return fmt.Errorf("on %d the sender has %s tokens more and the receiver %s: expected %s each", chainB, kept, got, half)
	}
	return nil
}

// relay: a plain transaction on A sends ETH to a new account on B. Nobody relays it but the
// sequencer, whose policy is to.
func (s *show) relay(ctx context.Context) error {
	fresh := devnet.MustFresh()
	s.say("a plain transaction sends 1 ETH from %d to a new account on %d; the sequencer relays it", chainA, chainB)
	r, err := s.d.SendMessage(ctx, s.user, devnet.SendETH(chainA, 0, fresh.Address, chainB, ether(1)), fresh.Address, chainB)
	if err != nil {
		return err
	}
	s.rep.Relay = &relayReport{Transaction: r.Transaction, SentAt: r.Sent, ExecutedAt: r.Executed}
	if r.Executed != r.Sent {
		return fmt.Errorf("the message of %s was sent in slot %d and executed in slot %d: expected the same", r.Transaction, r.Sent, r.Executed)
	}
	s.say("sent and executed in slot %s", clockOf(r.Sent))
	return nil
}

// executed checks a bundle against the chains, and notes it.
func (s *show) executed(ctx context.Context, name string, st *rpc.BundleStatus, want int) error {
	if err := devnet.CheckExecuted(st); err != nil {
		return err
	}
	txs, err := s.d.Receipts(ctx, st)
	if err != nil {
		return err
	}
	b := bundleReport{Name: name, Hash: st.BundleHash, Transactions: txs}
	if st.Slot != nil {
		b.Slot = uint64(*st.Slot)
	}
	first := len(s.rep.Bundles) == 0
	s.rep.Bundles = append(s.rep.Bundles, b)
	same, both := true, map[uint64]bool{}
	for _, tx := range txs {
		same = same && tx.Timestamp == txs[0].Timestamp
		both[tx.Chain] = true
	}
	s.rep.SameTimestamp = same && (first || s.rep.SameTimestamp)
	switch {
	case len(txs) != want:
		return fmt.Errorf("bundle %s has %d transactions on the chains: expected %d", st.BundleHash, len(txs), want)
	case !both[chainA] || !both[chainB]:
		return fmt.Errorf("bundle %s is on one chain only", st.BundleHash)
	case !same:
		return fmt.Errorf("bundle %s has blocks of different timestamps", st.BundleHash)
	}
	for i, tx := range txs {
		if tx.Status != 1 {
			return fmt.Errorf("transaction %d of bundle %s reverted on chain %d", i, st.BundleHash, tx.Chain)
		}
	}
	s.say("executed on both rollups in slot %s", clockOf(txs[0].Timestamp))
	return nil
}

// accountState is what a bundle could change of an account on a chain.
type accountState struct {
	nonce   uint64
	balance string
	tokens  string
}

func (s *show) accountStates(ctx context.Context, accounts ...common.Address) (map[string]accountState, error) {
	out := map[string]accountState{}
	for _, chain := range []uint64{chainA, chainB} {
		for _, a := range accounts {
			nonce, err := s.d.Nonce(ctx, chain, a)
			if err != nil {
				return nil, err
			}
			balance, err := s.d.Balance(ctx, chain, a)
			if err != nil {
				return nil, err
			}
			tokens, err := s.d.BalanceOf(ctx, chain, s.d.Genesis().TestTokenV2, a)
			if err != nil {
				return nil, err
			}
			out[fmt.Sprintf("%s on %d", a, chain)] = accountState{nonce, balance.String(), tokens.String()}
		}
	}
	return out, nil
}

// revertingBundle: two good transactions and a relay, and a last one that reverts.
func (s *show) revertingBundle(ctx context.Context) error {
	fresh := devnet.MustFresh()
	before, err := s.accountStates(ctx, s.shy.Address, fresh.Address)
	if err != nil {
		return err
	}
	s.say("bundle 3: as bundle 1, but its last transaction reverts (it sends ETH to nobody)")
	b := s.d.NewBundle().
		Tx(s.shy, devnet.SendETH(chainA, 0, fresh.Address, chainB, ether(2))).
		Relay(chainB).
		Tx(fresh, devnet.Transfer(chainB, 0, s.shy.Address, ether(1))).
		Tx(s.shy, devnet.SendETH(chainB, 0, common.Address{}, chainA, ether(1)))
	_, hashes, err := b.Sign(ctx)
	if err != nil {
		return err
	}
	st, err := b.Run(ctx)
	if err != nil {
		return err
	}
	// Anything of it that is somewhere on its way gets two slots to show up.
	if err := s.d.AwaitSlots(ctx, 2); err != nil {
		return err
	}
	after, err := s.accountStates(ctx, s.shy.Address, fresh.Address)
	if err != nil {
		return err
	}
	r := &revertedReport{Name: "last transaction reverts", Hash: st.BundleHash, State: st.State, Unchanged: true}
	s.rep.Reverted = r
	if st.Failure != nil {
		r.Reason = st.Failure.Reason
		if st.Failure.Item != nil {
			r.Item = uint64(*st.Failure.Item)
		}
	}
	var wrong []string
	for who, was := range before {
		if after[who] != was {
			r.Unchanged = false
			wrong = append(wrong, fmt.Sprintf("%s was %+v and is %+v", who, was, after[who]))
		}
	}
	for i, hash := range hashes {
		if hash == (common.Hash{}) {
			continue // the relay step; its effect is the new account's balance
		}
		client := s.d.Client([]uint64{chainA, chainB, chainB, chainB}[i])
		if _, err := client.TransactionReceipt(ctx, hash); err == nil {
			wrong = append(wrong, fmt.Sprintf("transaction %d is in a block", i))
		} else if !errors.Is(err, ethereum.NotFound) {
			return err
		}
	}
	s.rep.RevertedBundleIncluded = len(wrong) > 0
	switch {
	case len(wrong) > 0:
		return fmt.Errorf("the bundle left traces: %s", strings.Join(wrong, "; "))
	case st.State != bundlepool.Failed:
		return fmt.Errorf("the bundle is %s: expected failed", st.State)
	case r.Item != 3 || r.Reason == "":
		return fmt.Errorf("transaction %d is blamed with reason %q: expected 3 with the revert reason", r.Item, r.Reason)
	}
	s.say("no rollup has any of it; the sender was told: %s", r.Reason)
	return nil
}
