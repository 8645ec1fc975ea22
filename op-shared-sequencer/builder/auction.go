package builder

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// BundleOrder is the rule for which waiting bundle runs first. It decides among those that cannot all run.
type BundleOrder string

const (
	// Arrival: each runs when it comes.
	Arrival BundleOrder = "arrival"
	// Auction: the bundle first that pays the sequencer most, on all its chains together: by priority fees, and by
	// what it sends to the blocks' fee recipients. Public transactions in it do not count. Those that came before the fills are compared with one another, and
	// then those that came later.
	Auction BundleOrder = "auction"
)

// Check says whether there is such an order.
func (o BundleOrder) Check() error {
	if o != Arrival && o != Auction {
		return fmt.Errorf("%q: expected %s or %s", string(o), Arrival, Auction)
	}
	return nil
}

// gather waits for the bundles of an auction, until there is only the time left that bundles take.
func (r *run) gather(ctx context.Context) {
	if r.Ordering.Bundles == Auction {
		_ = r.Clock.SleepCtx(ctx, r.Times.Fill.Add(-r.Times.Rest-r.Times.Ahead).Sub(r.Clock.Now()))
	}
}

// lot is a bundle in an auction.
type lot struct {
	*bundlepool.Entry
	gas    uint64              // that it declares
	wei    *big.Int            // what it pays, or until it is priced what it pays at least
	priced bool                // it has run to its end
	failed *bundlepool.Outcome // of that run, nil if it succeeded
}

// maxStarved is how many auctions in a row may run out of time before a bundle is executed. Bids that were not priced may be
// of bundles that are slow and fail, which costs nothing. So the next auction puts those bids last.
const maxStarved = 3

// auction tries the waiting bundles in the order of their payments.
func (r *run) auction(ctx context.Context, waiting []*bundlepool.Entry, until time.Time) error {
	waiting = slices.DeleteFunc(slices.Clone(waiting), r.passes)
	if len(waiting) < 2 {
		return r.runInOrder(ctx, waiting, until)
	}
	lots := make([]*lot, len(waiting))
	for i, e := range waiting {
		lots[i] = r.newLot(e)
	}
	if err := r.price(ctx, lots, until); err != nil {
		return err
	}
	rank := func(l *lot) int {
		switch {
		case l.failed != nil: // it may succeed after another
			return 2
		case !l.priced && r.starved >= maxStarved:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(lots, func(a, b *lot) int { return cmp.Or(rank(a)-rank(b), b.wei.Cmp(a.wei)) })
	ranked := make([]*bundlepool.Entry, len(lots))
	for i, l := range lots {
		ranked[i] = l.Entry
	}
	steps := len(r.order.Steps)
	if err := r.runInOrder(ctx, ranked, until); err != nil {
		return err
	}
	if len(r.order.Steps) > steps {
		r.starved = 0
	} else if r.passed.late > 0 {
		r.starved++
	}
	for _, l := range lots { // else it would take the time of every auction until it expires
		if l.failed != nil && !r.tried[l.Hash] && !r.queue.crowded[l.Hash] {
			r.tried[l.Hash] = true
			r.order.Bundles = append(r.order.Bundles, Tried{l.Hash, l.failed})
		}
	}
	return nil
}

// price runs bundles on the present state and takes them back, as only that shows what they pay. Half the time until a moment
// goes into this. Those that declare the least gas are first, so that a slow one delays only those that may be slower.
func (r *run) price(ctx context.Context, lots []*lot, until time.Time) error {
	now := r.Clock.Now()
	end := now.Add(max(until.Sub(now), r.Times.MinFill) / 2)
	for _, l := range slices.SortedStableFunc(slices.Values(lots), func(a, b *lot) int { return cmp.Compare(a.gas, b.gas) }) {
		if !r.Clock.Now().Before(end) {
			break
		}
		if !r.affords(l.Entry) {
			continue
		}
		if err := r.priceOne(ctx, l, end); err != nil {
			return err
		}
	}
	return nil
}

// most is more than anybody pays.
var most = new(big.Int).Lsh(common.Big1, 256)

func (r *run) priceOne(ctx context.Context, l *lot, end time.Time) error {
	kept, err := r.Surviving(ctx, l.Hash)
	if err != nil {
		return nil //nolint:nilerr // the real attempt says what is wrong
	}
	if len(kept) > 0 { // a half bundle has won before
		l.wei = most
		l.priced = true
		return nil
	}
	if err := r.readRoom(ctx, r.chains(l.Entry)...); err != nil {
		return err
	}
	if known := r.bills[l.Hash]; known != nil && !known.hasRoom(r.books) {
		l.wei, l.priced = known.paid, true
		return nil
	}
	if _, least := r.declared(l.Entry); !least.hasRoom(r.books) {
		return nil
	}
	late := false
	at := Attempt{
		Slot: r.Slot, Blocks: r.blocks, Metered: true, Check: r.Check, Relayer: r.Relayer, Refunds: r.Refunds, Leading: r.leading(l.Bundle),
		SyncChains: r.SyncChains, trial: true, hindrance: r.hindrance(l.Entry),
		OutOfTime: func() bool {
			late = r.Clock.Now().After(end)
			return late
		},
	}
	outcome, _, err := at.Run(ctx, l.Bundle, nil)
	if err != nil {
		return err
	}
	r.noteHindered(l.Entry, &at, outcome.Result.Failed)
	r.charge(l.Entry, &at, outcome)
	l.priced = !late
	if outcome.Kind == bundlepool.Execute {
		l.wei, r.bills[l.Hash] = at.bill.paid, at.bill
	} else if !late {
		l.wei = new(big.Int)
		l.failed = outcome
	}
	return nil
}
