package main

import (
	"context"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// encrypted: the prices still differ. The trader trades again, and this time no operator sees it coming.
func (s *show) encrypted(ctx context.Context) error {
	key, err := devnet.AwaitKey(ctx, s.d.RPC())
	if err != nil {
		return err
	}
	readers := fmt.Sprintf("it takes %d of the %d operators to read it", uint64(key.Threshold), uint64(key.Parts))
	if key.Solo {
		readers = "an operator that is alone has the whole key, so this hides nothing from it"
	}
	s.say("encrypted bundle: the same trade with 20 tokens; %s", readers)
	trade := devnet.Arbitrage{
		Trader: s.trader, Buy: chainA, Sell: chainB, Spend: ether(20), MinBought: ether(15), MinReceived: ether(24),
		Deadline: uint64(key.Slot) + uint64(stepTime.Seconds()),
	}
	before, err := s.d.BalanceOf(ctx, chainA, s.market.Quote, s.trader.Address)
	if err != nil {
		return err
	}
	st, err := s.market.Bundle(trade).Encrypted(s.trader).Run(ctx)
	if err != nil {
		return err
	}
	if err := s.executed(ctx, "encrypted arbitrage", st, 6); err != nil {
		return err
	}
	after, err := s.d.BalanceOf(ctx, chainA, s.market.Quote, s.trader.Address)
	if err != nil {
		return err
	}
	way := st.Encrypted
	s.rep.Encrypted = way
	if way == nil || way.Opened == nil || way.Overtaken {
		return fmt.Errorf("bundle %s has come the way %+v: expected it to be decrypted, and not overtaken", st.BundleHash, way)
	}
	at := func(p *client.Position) string {
		return fmt.Sprintf("%s (subblock %d)", clockOf(uint64(p.Slot)), uint64(p.Index))
	}
	s.say("its place was fixed in slot %s; only then could operators read it; it ran first in %s, and gained %s tokens",
		at(way.Listed), at(way.Opened), tokens(after.Sub(after, before)))
	return nil
}
