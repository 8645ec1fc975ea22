package builder

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Bundles fail for free, so strangers can use up what the first pass risks on senders without credit. A second pass takes the
// wallets' transactions that it has left out, by their tips. A bid is only worth something if it is paid: so all that could make
// a bidder wait is checked before its search, and the search ends in its inclusion, bracketed or alone.

const (
	biddersShare = 4       // they get one of so many parts of the leader's time
	maxSearch    = 1 << 24 // gas of a search, which is not interrupted
	maxIdle      = 1 << 14 // pauses that are remembered
	pricesHold   = 6       // seconds for which those of an earlier run count
)

// bidding is what the second pass keeps from one subblock to the next.
type bidding struct {
	left     time.Duration // negative after an overrun
	refilled time.Time
	going    *big.Int // the tip of the last bidder that got time
	idle     map[look]idling
}

// look is one at a sender's account. Those after the fills count apart, as a fill may bring what a bidder lacks.
type look struct {
	senderNonce
	beforeFills bool
}

// idling is that of a bidder whose nonce or funds have not come. Each look takes a call, so the pauses between them double.
type idling struct{ since, until sequence.Slot }

// refill adds the share of a turn. Turns that overlap, as when a subblock is built again, count once.
func (p *bidding) refill(now time.Time, turn time.Duration) {
	p.left = min(p.left+max(0, min(turn, now.Sub(p.refilled)))/biddersShare, turn/biddersShare)
	if p.refilled = now; p.idle == nil || len(p.idle) > maxIdle {
		p.idle = map[look]idling{}
	}
}

type senderNonce struct {
	sender
	nonce uint64
}

type bidder struct {
	*bundlepool.Entry
	senderNonce
	tip *big.Int
}

// bidders returns those that wait, the highest tip first.
func (b *bundling) bidders() (out []*bidder) {
	for _, e := range b.pending {
		last := b.outcomes[e.Hash]
		if e.Measure() == nil || b.inBlocks[e.Hash] || last != nil && last.Kind == bundlepool.Fail {
			continue
		}
		tx, home := e.Transactions[0], e.Bundle.Items[0].Chain
		if b.blocks[home] == nil || !runsAlone(e.Bundle, tx) || e.Executes() {
			continue
		}
		if tip, err := tx.EffectiveGasTip(b.baseFee(home)); err == nil {
			out = append(out, &bidder{e, senderNonce{sender{home, e.Senders[0]}, tx.Nonce()}, tip})
		}
	}
	slices.SortStableFunc(out, func(x, y *bidder) int { return y.tip.Cmp(x.tip) })
	return out
}

// runBidders is the second pass. A late slot has as long for it as for bundles.
func (b *bundling) runBidders(ctx context.Context, until time.Time) error {
	all := b.bidders()
	if len(all) == 0 {
		return nil
	}
	start := b.Clock.Now()
	end := start.Add(min(b.bidding.left, max(until.Sub(start), b.Times.MinFill/2)))
	defer func() { b.bidding.left -= b.Clock.Since(start) }()
	waiting, behind := map[senderNonce]bool{}, map[senderNonce]*bidder{}
	for _, e := range all {
		waiting[e.senderNonce] = true
	}
	for _, e := range all {
		if before := (senderNonce{e.sender, e.nonce - 1}); waiting[before] {
			behind[before] = cmp.Or(behind[before], e)
			continue
		}
		for ; e != nil && !b.queue.heard[e.Hash]; e = behind[e.senderNonce] {
			if !b.Clock.Now().Before(end) {
				b.outbid(e)
				break
			}
			if err := cmp.Or(ctx.Err(), b.runBidder(ctx, e)); err != nil {
				return err
			}
			if b.queue.heard[e.Hash] = true; !b.inBlocks[e.Hash] {
				break
			}
			delete(waiting, e.senderNonce)
		}
	}
	return nil
}

// outbid tells a bidder what the leader's time has gone for.
func (b *bundling) outbid(e *bidder) {
	if going := b.bidding.going; going != nil && going.Cmp(e.tip) >= 0 && !b.dealtWith(e.Entry) {
		why := outcome.New(outcome.Hindered, e.chain, "the leader's time goes to higher tips: offer more than %d wei per gas", going)
		b.order.Waiting = append(b.order.Waiting, b.untried(e.Entry, why))
	}
}

func (b *bundling) runBidder(ctx context.Context, e *bidder) error {
	chains := slices.Concat(e.Measure().Chains(), b.chains(e.Entry))
	if !b.mayBid(e, chains) {
		return nil
	}
	if err := b.readRoom(ctx, chains...); err != nil {
		return err
	}
	x := b.begin(e.Entry, nil, Attempt{Room: b.books, Metrics: b.Metrics, Enter: b.enter})
	work := b.quote(e, x.measure)
	if why := b.unmet(e, work); why != nil {
		if !b.dealtWith(e.Entry) {
			b.queue.waiting = append(b.queue.waiting, b.untried(e.Entry, why))
		}
		return nil
	}
	if ready, err := b.funded(ctx, e, x, work); !ready {
		return err
	}
	x.ceiling, b.tried[e.Hash] = maxSearch, true
	o, x, err := b.try(ctx, e.Entry, x)
	if err != nil {
		return err
	}
	if b.report(e.Entry, x, o); o.Cause == outcome.Included {
		b.bidding.going = e.tip
		b.keep(e.Entry, x)
		delete(b.bidding.idle, look{senderNonce{e.sender, e.nonce + 1}, b.time.beforeFills()})
	} else {
		b.pause(e)
	}
	return nil
}

// mayBid checks what needs no call to an engine.
func (b *bundling) mayBid(e *bidder, chains []sequence.ChainID) bool {
	m, known := e.Measure(), b.waits[e.Hash]
	switch {
	case b.pauses(e), known.sitsOut == b.Slot && known.cause != outcome.NoTime:
		return false
	case b.Failsafe(), b.Ending != nil && b.Ending(e.Hash), slices.Contains(b.Skip, e.Hash), !b.open(e.Entry, chains):
		return false
	}
	for _, id := range chains {
		if m.Search*3/2+m.Limits(id) > maxSearch || len(m.Txs) > 1 && b.blocks[id].AtRisk != nil {
			return false
		}
	}
	steps := make([]sequence.Step, len(m.Txs))
	for i, tx := range m.Txs {
		steps[i] = sequence.Step{Chain: tx.Chain, Bundle: e.Hash, Expiry: e.Bundle.Expiry, Sync: true, Carrier: true, Transactions: [][]byte{make([]byte, tx.Bytes)}}
	}
	return b.Budget.Fits(steps...)
}

// quote is the work that a measure comes to in the open blocks.
func (b *bundling) quote(e *bidder, m *fees.Measure) *fees.Work {
	w := m.Work(e.tip, func(id sequence.ChainID) (fees.Prices, *big.Int) {
		return fees.PricesOf(b.blocks[id].Session), b.books[id].Tip(m.On(id))
	})
	w.CapsCarriers = b.Relays.CapsCarriers
	return w
}

// unmet says why a bidder would wait: as it was measured, as it has run before, or alone with all its gas.
func (b *bundling) unmet(e *bidder, measured *fees.Work) *outcome.Outcome {
	tx, known := e.Transactions[0], b.waits[e.Hash]
	alone := b.quote(e, fees.Alone(fees.MeasureOf(e.chain, tx, tx.Gas())))
	works := []*fees.Work{measured, alone}
	if known.work != nil && known.sitsOut+pricesHold >= b.Slot {
		works = append(works, known.work)
	}
	for _, work := range works {
		o := outcome.Decide(fees.Price(work, b.books), outcome.Terms{Books: b.books, Account: b.account(e.Entry), Purse: b.purse})
		if o.Cause != outcome.Included {
			return o
		}
	}
	return known.Unmet(b.books)
}

// funded says whether the sender's nonce has come, and whether it and the relayer can pay.
func (b *bundling) funded(ctx context.Context, e *bidder, x *execution, work *fees.Work) (bool, error) {
	if kept, err := b.Surviving(ctx, e.Hash); err != nil || len(kept) > 0 || x.canCarry() != nil {
		return false, nil //nolint:nilerr // the first pass says what is wrong
	}
	account, err := b.blocks[e.chain].Session.Account(ctx, e.account)
	if err != nil {
		return false, &ChainError{e.chain, fmt.Errorf("reading the nonce of %s: %w", e.account, err)}
	}
	b.queue.nonces[e.sender] = account.Nonce
	ready := account.Nonce == e.nonce && account.Balance.Cmp(e.Transactions[0].Cost()) >= 0
	needs := map[sequence.ChainID]*big.Int{}
	for i, tx := range work.Txs {
		if tx.Role == fees.Carrier {
			wei := fees.For(tx.Peak, new(big.Int).Add(b.baseFee(tx.Chain), tx.TipPerGas))
			if i == sequence.BracketOpen {
				wei.Add(wei, x.measure.Advance)
			}
			needs[tx.Chain] = wei.Add(wei, tx.Total).Add(wei, cmp.Or(needs[tx.Chain], common.Big0))
		}
	}
	for _, id := range x.measure.Chains() {
		if ready && needs[id] != nil {
			if account, err = x.relayerOn(ctx, id); err != nil {
				return false, err
			}
			ready = account.Balance.Cmp(needs[id]) >= 0
		}
	}
	if !ready {
		b.pause(e)
	}
	return ready, nil
}

func (b *bundling) pause(e *bidder) {
	at := look{e.senderNonce, b.time.beforeFills()}
	since := min(cmp.Or(b.bidding.idle[at].since, b.Slot), b.Slot)
	b.bidding.idle[at] = idling{since, b.Slot + (b.Slot - since)}
}

// pauses says whether a bidder's account is not read now.
func (b *bundling) pauses(e *bidder) bool {
	if next, read := b.queue.nonces[e.sender]; read {
		return next != e.nonce
	}
	return b.bidding.idle[look{e.senderNonce, b.time.beforeFills()}].until > b.Slot
}
