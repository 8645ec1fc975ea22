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

// lot is a bundle in an auction.
type lot struct {
	*bundlepool.Entry
	gas    uint64              // that it declares
	bid    fees.Bid            // what it pays, or until it is priced what it pays at least
	priced bool                // it has run to its end
	failed *bundlepool.Outcome // of that run, nil if it succeeded
}

var noBid = fees.BidOf(nil, 0)

// maxStarved is how many auctions in a row may run out of time before a bundle is executed. Bids that were not priced may be
// of bundles that are slow and fail, which costs nothing. So the next auction puts those bids last.
const maxStarved = 3

// auction tries the waiting bundles in the order of their payments.
func (b *bundling) auction(ctx context.Context, waiting []*bundlepool.Entry, until time.Time) error {
	waiting = slices.DeleteFunc(slices.Clone(waiting), b.passes)
	if len(waiting) < 2 {
		return b.runInOrder(ctx, waiting, until)
	}
	lots := make([]*lot, len(waiting))
	for i, e := range waiting {
		lots[i] = &lot{Entry: e, bid: b.sureBid(e)}
		if in := e.Bundle.Intent(); in != nil {
			lots[i].gas = in.Work()
		}
		for item, tx := range e.Transactions {
			if tx != nil {
				lots[i].gas += e.Gas(item)
			}
		}
	}
	if err := b.price(ctx, lots, until); err != nil {
		return err
	}
	rank := func(l *lot) int {
		switch {
		case l.failed != nil: // it may succeed after another
			return 2
		case !l.priced && b.starved >= maxStarved:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(lots, func(x, y *lot) int { return cmp.Or(rank(x)-rank(y), y.bid.Cmp(x.bid)) })
	for i, l := range lots {
		waiting[i] = l.Entry
	}
	steps := len(b.order.Steps)
	if err := b.runInOrder(ctx, waiting, until); err != nil {
		return err
	}
	if len(b.order.Steps) > steps {
		b.starved = 0
	} else if b.passed[PassedTime] > 0 {
		b.starved++
	}
	for _, l := range lots { // else it would take the time of every auction until it expires
		if l.failed != nil && !b.tried[l.Hash] && !b.queue.members[l.Hash] {
			b.tried[l.Hash] = true
			b.order.Bundles = append(b.order.Bundles, Tried{l.Hash, l.failed})
		}
	}
	return nil
}

// price runs bundles on the present state and takes them back, as only that shows what they pay. Half the time until a moment
// goes into this. Those that declare the least gas are first, so that a slow one delays only those that may be slower.
func (b *bundling) price(ctx context.Context, lots []*lot, until time.Time) error {
	now := b.Clock.Now()
	end := now.Add(max(until.Sub(now), b.Times.MinFill) / 2)
	for _, l := range slices.SortedStableFunc(slices.Values(lots), func(x, y *lot) int { return cmp.Compare(x.gas, y.gas) }) {
		if !b.Clock.Now().Before(end) {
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
	kept, err := b.Surviving(ctx, l.Hash)
	if err != nil {
		return nil //nolint:nilerr // the real attempt says what is wrong
	}
	if len(kept) > 0 { // half a bundle has won before, so nobody pays more
		l.bid.Each, l.priced = new(big.Int).Lsh(common.Big1, 256), true
		l.bid.Sum = l.bid.Each
		return nil
	}
	if err := b.readRoom(ctx, b.chains(l.Entry)...); err != nil {
		return err
	}
	if known, ok := b.waits[l.Hash]; ok && known.Unmet(b.books) != nil {
		if l.bid, l.priced = noBid, true; known.Offer != nil {
			l.bid = fees.BidOf(known.Parts, b.Version)
		}
		return nil //nolint:nilerr // it waits for room
	}
	if _, least := b.declared(l.Entry); least.Unmet(b.books) != nil {
		return nil //nolint:nilerr // likewise
	}
	late := false
	x := b.begin(l.Entry, nil, Attempt{Metered: true, OutOfTime: func() bool {
		late = b.Clock.Now().After(end)
		return late
	}})
	o, err := x.try(ctx, limits{})
	if err != nil {
		return err
	}
	b.credit.charge(l.Entry, x, o.Cause, b.spareSearch(l.Entry, x, o))
	if l.priced = !late; o.Cause == outcome.Included {
		l.bid, b.waits[l.Hash] = fees.BidOf(o.Parts, b.Version), wait{chains: x.work.Chains, Needs: o.Needs}
		return x.undo(ctx)
	}
	if !late && (!x.broken || !runsAlone(l.Bundle, l.Transactions[0])) {
		l.bid, l.failed = noBid, o.Report(b.Slot, x.items)
	}
	return nil
}
