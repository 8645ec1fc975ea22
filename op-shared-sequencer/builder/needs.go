package builder

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/core"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// lack is why a wallet's transaction waits without a search.
type lack struct {
	passed string           // one of Passed…
	why    *outcome.Outcome // for its sender; may be nil
	price  bool             // paying more would end it
}

func (l *lack) isPrice() bool { return l != nil && l.price }

func newLack(passed string, chain sequence.ChainID, format string, args ...any) *lack {
	return &lack{passed: passed, why: outcome.New(outcome.Hindered, chain, format, args...)}
}

func lackOfTime(tx *walletqueue.Tx, goingTip *big.Int) *lack {
	if goingTip.Sign() == 0 || tx.Tip.Cmp(goingTip) > 0 {
		return &lack{passed: PassedTime}
	}
	return newLack(PassedTime, tx.Home, "%s", walletqueue.HowToOutbid(goingTip))
}

// needsCheck finds what a wallet's transaction lacks before its search. Its methods return nil if they find nothing.
type needsCheck struct {
	draft    *draft
	attempts *attempts

	// relayer has the relayer's balances when the order had relayerAt steps. So what waits for its ether costs no calls.
	relayer   map[sequence.ChainID]*big.Int
	relayerAt int
}

// known checks all that needs no call to an engine.
func (c *needsCheck) known(s *search) *lack {
	d := c.draft
	if missing := c.ofBlocks(s); missing != nil {
		return missing
	}
	switch {
	case slices.Contains(d.Skip, s.Bundle):
		return &lack{passed: PassedDoubt}
	case s.signed().GasFeeCapIntCmp(d.baseFee(s.Home)) < 0:
		return newLack(PassedRoom, s.Home, "cannot be included: %v", core.ErrFeeCapTooLow)
	case s.cover == walletqueue.Uncovered:
		return newLack(PassedCredit, s.Home, walletqueue.HowToEarnTicket)
	case len(s.kept) > 0: // half a bundle has to be completed
		return nil
	}
	if why := s.history.needs.Unmet(d.books); why != nil {
		return &lack{passed: PassedRoom, why: why}
	}
	for _, m := range s.waysToRun() {
		if missing := c.ofMeasure(s, m); missing != nil {
			return missing
		}
	}
	return nil
}

// waysToRun are the measures that must be servable. A search that binds has to end in inclusion even if it runs alone with all its
// gas. It also needs a margin: whoever has waited for the budget would else enter exactly at its limit.
func (s *search) waysToRun() (ways []*fees.Measure) {
	binds := s.cover == walletqueue.Binding
	if s.Measure.Bracketed() && binds {
		ways = append(ways, s.Measure.Twice())
	} else if s.Measure.Bracketed() {
		ways = append(ways, s.Measure)
	}
	if binds {
		ways = append(ways, fees.Alone(fees.MeasureOf(s.Home, s.signed(), s.Gas)))
	}
	return ways
}

func (c *needsCheck) ofBlocks(s *search) *lack {
	d, chains := c.draft, s.chains()
	for _, id := range chains {
		switch block := d.blocks[id]; {
		case block == nil || block.L1Origin != d.blocks[s.Home].L1Origin:
			return &lack{passed: PassedChains, why: noBlockOn(id)}
		case block.AtRisk != nil && s.Measure.Bracketed():
			return newLack(PassedChains, id, "%v", block.AtRisk)
		}
	}
	switch {
	case d.Failsafe() && (s.Measure.Bracketed() || s.entry.Executes()):
		return &lack{passed: PassedFailsafe, why: failsafeIsOn()}
	case !d.Budget.Admits(chains):
		return &lack{passed: PassedSize}
	}
	return nil
}

func (c *needsCheck) ofMeasure(s *search, m *fees.Measure) *lack {
	d := c.draft
	steps := make([]sequence.Step, len(m.Txs))
	for i, tx := range m.Txs {
		steps[i] = sequence.Step{Chain: tx.Chain, Bundle: s.Bundle, Expiry: s.entry.Bundle.Expiry, Sync: true, Carrier: true, Transactions: [][]byte{make([]byte, tx.Bytes)}}
	}
	if !d.Budget.Fits(steps...) {
		return &lack{passed: PassedSize}
	}
	bill := fees.Price(c.work(s, m), d.books)
	if why := (outcome.Needs{Parts: bill.Parts}).Unmet(d.books); why != nil {
		return &lack{passed: PassedRoom, why: why}
	}
	o := outcome.Decide(bill, outcome.Terms{Books: d.books, Account: c.attempts.account(s.entry), Purse: c.attempts.purse})
	if o.Cause != outcome.Included {
		return &lack{passed: PassedRoom, why: o, price: true}
	}
	return nil
}

// work is what a measure comes to in the open blocks.
func (c *needsCheck) work(s *search, m *fees.Measure) *fees.Work {
	w := m.Work(s.Tip, func(id sequence.ChainID) (fees.Prices, *big.Int) {
		return fees.PricesOf(c.draft.blocks[id].Session), c.draft.books[id].Tip(m.On(id))
	})
	w.CapsCarriers = c.draft.Relays.CapsCarriers
	return w
}

// ofRelayer checks that this operator can send the carriers of a search that binds.
func (c *needsCheck) ofRelayer(ctx context.Context, s *search) (*lack, error) {
	if s.cover != walletqueue.Binding || !s.Measure.Bracketed() {
		return nil, nil
	}
	x := c.attempts.begin(s.entry, nil, Attempt{Metrics: c.draft.Metrics})
	if why, unable := errors.AsType[*outcome.Outcome](x.canCarry()); unable {
		return &lack{passed: PassedRelays, why: why}, nil
	}
	if steps := len(c.draft.order.Steps); c.relayer == nil || c.relayerAt != steps {
		c.relayer, c.relayerAt = map[sequence.ChainID]*big.Int{}, steps
	}
	for _, id := range s.Measure.Chains() {
		if c.relayer[id] == nil {
			account, err := x.relayerOn(ctx, id)
			if err != nil {
				return nil, err
			}
			c.relayer[id] = account.Balance
		}
		if c.relayer[id].Cmp(c.carriersCost(s, id)) < 0 {
			if id != s.Home { // at home it also advances ether, and the sender chooses how much
				c.draft.Backlog.Lacks(id, c.relayer[id])
			}
			return newLack(PassedRelays, id, "this operator's relayer lacks the ether for its carriers"), nil
		}
	}
	return nil, nil
}

// carriersCost is what the relayer must hold on a chain for twice the measure.
func (c *needsCheck) carriersCost(s *search, chain sequence.ChainID) *big.Int {
	grown, wei := s.Measure.Twice(), new(big.Int)
	if chain == s.Home {
		wei.Set(grown.Advance)
	}
	for _, tx := range c.work(s, grown).Txs {
		if tx.Role == fees.Carrier && tx.Chain == chain {
			wei.Add(wei, tx.Total)
			wei.Add(wei, fees.For(tx.Peak, new(big.Int).Add(c.draft.baseFee(chain), tx.TipPerGas)))
		}
	}
	return wei
}

// ofSender checks the nonce, and for a search that binds the funds. Otherwise the engine refuses a transaction without them.
func (c *needsCheck) ofSender(ctx context.Context, s *search) (*lack, error) {
	binds := s.cover == walletqueue.Binding
	if s.Runnable && !binds {
		return nil, nil
	}
	session := c.draft.blocks[s.Home].Session
	account, err := session.Account(ctx, s.Address)
	if err != nil {
		return nil, &ChainError{s.Home, fmt.Errorf("reading the account of %s: %w", s.Address, err)}
	}
	cost := new(big.Int).Add(s.signed().Cost(), fees.PricesOf(session).Rollup(s.signed().RollupCostData(), s.Gas))
	switch {
	case account.Nonce < s.Nonce:
		return newLack(PassedRoom, s.Home, "cannot be included: %v: the next one is %d", core.ErrNonceTooHigh, account.Nonce), nil
	case binds && account.Balance.Cmp(cost) < 0:
		return newLack(PassedRoom, s.Home, "cannot be included: %v", core.ErrInsufficientFunds), nil
	}
	return nil, nil
}
