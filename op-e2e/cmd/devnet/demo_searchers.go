package main

import (
	"context"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// askEvery is how often the state of the arbitrage is asked for, whose time is measured.
const askEvery = 10 * time.Millisecond

// arbitrage: a token is twice as dear on B. The trader buys on A, sells on B what has
// arrived there, and has the proceeds back on A, in one slot.
func (s *show) arbitrage(ctx context.Context) error {
	market, err := s.d.OpenMarketV2(ctx, s.maker, map[uint64]devnet.Liquidity{
		chainA: {Base: ether(1000), Quote: ether(1000)},
		chainB: {Base: ether(1000), Quote: ether(2000)},
	})
	if err != nil {
		return err
	}
	s.market = market
	if _, err := s.d.NewBundle().Tx(s.maker, devnet.MintToken(chainA, 0, market.Quote, s.trader.Address, ether(100))).Execute(ctx); err != nil {
		return fmt.Errorf("the trader's tokens: %w", err)
	}
	head, err := s.d.Head(ctx, chainA)
	if err != nil {
		return err
	}
	trade := devnet.Arbitrage{
		Trader: s.trader, Buy: chainA, Sell: chainB, Spend: ether(100), MinBought: ether(90), MinReceived: ether(150),
		Deadline: head.Time + uint64(stepTime.Seconds()),
	}
	s.say("bundle 4: buy for 100 tokens on %d, sell on %d where the price is twice that, bring the proceeds back", chainA, chainB)
	args, _, err := market.Bundle(trade).Sign(ctx)
	if err != nil {
		return err
	}
	client := rpc.NewClient(must.Get(gethrpc.DialHTTP(s.d.SharedSequencerURL())), askEvery)
	begin := time.Now()
	sent, err := client.SendBundle(ctx, args)
	if err != nil {
		return err
	}
	if _, err := client.WaitBundle(ctx, sent.BundleHash); err != nil {
		return err
	}
	committed := time.Since(begin)
	st, err := s.d.AwaitBundle(ctx, sent.BundleHash)
	if err != nil {
		return err
	}
	// Four transactions of the trader's and two relays.
	if err := s.executed(ctx, "arbitrage there and back", st, 6); err != nil {
		return err
	}
	received, err := s.d.BalanceOf(ctx, chainA, market.Quote, s.trader.Address)
	if err != nil {
		return err
	}
	r := &arbitrageReport{
		Hash: sent.BundleHash, Spent: trade.Spend, Received: received,
		Profit: new(big.Int).Sub(received, trade.Spend), CommittedMs: committed.Milliseconds(),
	}
	s.rep.Arbitrage = r
	if received.Cmp(trade.MinReceived) < 0 {
		return fmt.Errorf("the trader has %s of 10^-18 tokens on %d: expected %s or more", received, chainA, trade.MinReceived)
	}
	s.say("100 tokens became %s; from sending it to committed confirmation: %d ms", tokens(received), r.CommittedMs)
	return nil
}

// refund: the user signs a transaction on A. The trader's bundle follows it with one on B, and pays for the user's
// gas.
func (s *show) refund(ctx context.Context) error {
	friend := devnet.MustFresh()
	s.say("bundle 5: follow a user's transaction on %d with one on %d, and give its sender the gas back", chainA, chainB)
	f, err := s.d.Follow(ctx, s.user, devnet.Transfer(chainA, 0, friend.Address, ether(1)),
		s.trader, devnet.Tx{Chain: chainB, To: friend.Address, Tip: new(big.Int).Div(ether(1), big.NewInt(1e8))}, 1e14)
	if err != nil {
		return err
	}
	if f.Receipt.OpGasRefund == nil {
		return fmt.Errorf("the receipt of %s has no opGasRefund", f.Receipt.TxHash)
	}
	s.rep.Refund = &refundReport{f.Receipt.TxHash, f.Bundle.BundleHash, *f.Receipt.OpGasRefund}
	if err := s.executed(ctx, "follow and give gas back", f.Bundle, 2); err != nil {
		return err
	}
	s.say("the user's receipt on %d has opGasRefund %d, and %d gas is left to pay", chainA, *f.Receipt.OpGasRefund, f.Receipt.GasUsed)
	return nil
}

// privacy: a bundle waits for some slots. A stranger who listens to all bundles hears of it when it is executed.
func (s *show) privacy(ctx context.Context) error {
	conn, err := gethrpc.DialContext(ctx, "ws"+strings.TrimPrefix(s.d.SharedSequencerURL(), "http"))
	if err != nil {
		return err
	}
	defer conn.Close()
	heard := make(chan rpc.BundleStatus, 256)
	stranger, err := conn.Subscribe(ctx, rpc.Namespace, heard, "bundles")
	if err != nil {
		return err
	}
	defer stranger.Unsubscribe()
	args, _, err := s.d.NewBundle().Tx(s.user, devnet.Transfer(chainA, 0, s.trader.Address, big.NewInt(1))).Sign(ctx)
	if err != nil {
		return err
	}
	client := rpc.NewClient(conn, askEvery)
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}
	first := status.Slot + hexutil.Uint64(3*s.blockTime)
	args.FirstSlot = &first
	sent, err := client.SendBundle(ctx, args)
	if err != nil {
		return err
	}
	s.say("bundle 6 waits for slot %s, while a stranger listens to all bundles", clockOf(uint64(first)))
	for {
		select {
		case st := <-heard:
			if st.BundleHash != sent.BundleHash {
				continue
			}
			if st.State != bundlepool.Executed {
				return fmt.Errorf("a stranger was told of bundle %s when it was %s", st.BundleHash, st.State)
			}
			s.say("the stranger hears of it now that it is executed")
			_, err := s.d.AwaitBundle(ctx, sent.BundleHash) // an unpatched client knows the next nonce when it has the block
			return err
		case err := <-stranger.Err():
			return fmt.Errorf("the stranger's subscription has ended: %w", err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
