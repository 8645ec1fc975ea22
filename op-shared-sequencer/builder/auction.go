package builder

import (
	"cmp"
	"context"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// lot is a bundle in the order of a pass. Only an auction prices it.
type lot struct {
	*bundlepool.Entry
	gas    uint64              // that it declares
	bid    fees.Bid            // what it pays, or until it is priced what it pays at least
	priced bool                // it has run to its end
	failed *bundlepool.Outcome // of that run, nil if it succeeded
	// run is set for a wallet's transaction, which the rules for bundles do not apply to.
	run func(context.Context) error
}

func lotsOf(bundles []*bundlepool.Entry) []*lot {
	lots := make([]*lot, len(bundles))
	for i, e := range bundles {
		lots[i] = &lot{Entry: e}
	}
	return lots
}

var noBid = fees.BidOf(nil, 0)

// maxStarved is how many auctions in a row may run out of time before a bundle is executed. Bids that were not priced may be
// of bundles that are slow and fail, which costs nothing. So the next auction puts those bids last.
const maxStarved = 3

// rank prices bundles, and orders them by their payments together with lots that are priced already.
func (b *bundling) rank(ctx context.Context, lots, priced []*lot, until time.Time) ([]*lot, error) {
	for _, l := range lots {
		l.bid = b.draft.sureBid(l.Entry)
		if in := l.Bundle.Intent(); in != nil {
			l.gas = in.Work()
		}
		for item, tx := range l.Transactions {
			if tx != nil {
				l.gas += l.Gas(item)
			}
		}
	}
	if err := b.price(ctx, lots, until); err != nil {
		return nil, err
	}
	lots = append(lots, priced...)
	rank := func(l *lot) int {
		switch {
		case l.failed != nil: // it may succeed after another
			return 2
		case !l.priced && b.memory.starved >= maxStarved:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(lots, func(x, y *lot) int { return cmp.Or(rank(x)-rank(y), y.bid.Cmp(x.bid)) })
	return lots, nil
}

// endAuction follows the attempts at the ranked lots.
func (b *bundling) endAuction(lots []*lot) {
	if slices.ContainsFunc(lots, func(l *lot) bool { return l.run == nil && b.attempts.inBlocks[l.Hash] }) {
		b.memory.starved = 0
	} else if b.passed[PassedTime] > 0 {
		b.memory.starved++
	}
	for _, l := range lots { // else it would take the time of every auction until it expires
		if l.failed != nil && !b.tried[l.Hash] && !b.queue.members[l.Hash] {
			b.tried[l.Hash] = true
			b.draft.order.Bundles = append(b.draft.order.Bundles, Tried{l.Hash, l.failed})
		}
	}
}

// price runs bundles on the present state and takes them back, as only that shows what they pay. Half the time until a moment
// goes into this. Those that declare the least gas are first, so that a slow one delays only those that may be slower.
func (b *bundling) price(ctx context.Context, lots []*lot, until time.Time) error {
	now := b.draft.Clock.Now()
	end := now.Add(max(until.Sub(now), b.draft.Times.MinFill) / 2)
	for _, l := range slices.SortedStableFunc(slices.Values(lots), func(x, y *lot) int { return cmp.Compare(x.gas, y.gas) }) {
		if !b.draft.Clock.Now().Before(end) {
			break
		}
		if !b.credit.affords(l.Entry) {
			continue
		}
		if err := b.priceOne(ctx, l, end); err != nil {
			return err
		}
	}
	return nil
}

func (b *bundling) priceOne(ctx context.Context, l *lot, end time.Time) error {
	kept, err := b.draft.Surviving(ctx, l.Hash)
	if err != nil {
		return nil //nolint:nilerr // the real attempt says what is wrong
	}
	if len(kept) > 0 { // half a bundle has won before, so nobody pays more
		l.bid.Each, l.priced = new(big.Int).Lsh(common.Big1, 256), true
		l.bid.Sum = l.bid.Each
		return nil
	}
	if err := b.draft.readRoom(ctx, b.chains(l.Entry)...); err != nil {
		return err
	}
	if known, ok := b.memory.waits[l.Hash]; ok && known.Unmet(b.draft.books) != nil {
		l.bid, l.priced = noBid, true
		if known.Offer != nil {
			l.bid = fees.BidOf(known.Parts, b.draft.Version)
		}
		return nil //nolint:nilerr // it waits for room
	}
	if _, least := b.draft.declared(l.Entry); least.Unmet(b.draft.books) != nil {
		return nil //nolint:nilerr // likewise
	}
	late := false
	x := b.attempts.begin(l.Entry, nil, Attempt{Leading: b.targets.leading(l.Bundle), Metered: true, OutOfTime: func() bool {
		late = b.draft.Clock.Now().After(end)
		return late
	}})
	o, err := x.try(ctx, limits{})
	if err != nil {
		return err
	}
	b.credit.charge(l.Entry, x, o.Cause, b.spareSearch(l.Entry, x, o))
	l.priced = !late
	if o.Cause == outcome.Included {
		l.bid, b.memory.waits[l.Hash] = fees.BidOf(o.Parts, b.draft.Version), wait{chains: x.work.Chains, Needs: o.Needs}
		return x.undo(ctx)
	}
	if !late {
		l.bid, l.failed = noBid, o.Report(b.draft.Slot, x.items)
	}
	return nil
}
