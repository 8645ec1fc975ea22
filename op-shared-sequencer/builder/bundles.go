package builder

import (
	"cmp"
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

func newBundling(d *draft, m *memory, budget *outcome.Budget) *bundling {
	b := &bundling{
		draft: d, memory: m, budget: budget, purse: d.Subsidy.At(d.Slot), queue: newQueue(), time: timing{draft: d, lastRelays: m.lastRelays}, credit: rationing{d.Credit, &m.allowance},
		targets:  targets{draft: d, sought: map[followed]time.Time{}, found: map[followed]engine.Found{}},
		inBlocks: map[common.Hash]bool{}, tried: map[common.Hash]bool{}, names: map[bundlepool.Name]bool{}, outcomes: map[common.Hash]*bundlepool.Outcome{},
	}
	earlier := m.waits
	if m.waits = map[common.Hash]wait{}; len(earlier) > 0 { // only bundles that still wait are remembered
		for _, e := range d.Bundles.Pending(d.Slot) {
			if w, ok := earlier[e.Hash]; ok {
				m.waits[e.Hash] = w
			}
		}
	}
	now := d.Clock.Now()
	turn := max(d.Times.Cut.Sub(now), d.Times.MinFill)
	m.allowance.Refill(now, turn)
	m.bidding.refill(now, turn)
	for _, hash := range d.Ahead {
		b.inBlocks[hash] = true
		if e, ok := d.Bundles.Get(hash); ok {
			b.takeName(e)
		}
	}
	return b
}

// run runs bundles on one side of the fills. After them, those that had no room before are tried again in their order.
func (b *bundling) run(ctx context.Context) error {
	if b.time.beforeFills() {
		if b.Ordering.Bundles == Auction { // it waits for bids, until there is only the time left that bundles take
			_ = b.Clock.SleepCtx(ctx, b.Times.Fill.Add(-b.Times.Rest-b.Times.Ahead).Sub(b.Clock.Now()))
		}
		return b.runUntil(ctx, b.Times.Fill, b.Times.Ahead+b.Times.Early)
	}
	for hash := range b.queue.members {
		delete(b.tried, hash)
		if !b.time.tookOvertime {
			b.time.leastUntil = time.Time{} // a late slot still has time for what the fills leave
		}
	}
	b.queue = newQueue()
	err := b.runUntil(ctx, b.Times.Cut, b.Times.Ahead)
	b.order.Waiting, b.passed[PassedRoom] = append(b.order.Waiting, b.queue.waiting...), len(b.queue.waiting)
	return err
}

// runUntil runs bundles as they come, until a time. If that has passed, it still tries the bundles that
// wait already. If none waits, it ends so much ahead of it.
func (b *bundling) runUntil(ctx context.Context, until time.Time, ahead time.Duration) error {
	for ctx.Err() == nil {
		changed := b.Bundles.Changed()
		if err := b.runPending(ctx, until); err != nil {
			return err
		}
		left := until.Sub(b.Clock.Now()) - ahead
		if left <= 0 {
			break
		}
		timer := b.Clock.NewTimer(left)
		select {
		case <-changed:
		case <-timer.Ch():
		case <-ctx.Done():
		}
		timer.Stop()
	}
	return ctx.Err()
}

// runPending tries every waiting bundle once.
func (b *bundling) runPending(ctx context.Context, until time.Time) (err error) {
	start, tried := b.Clock.Now(), len(b.tried)
	b.time.beginPass(start, tried)
	b.pending = b.Bundles.Pending(b.Slot)
	b.targets.seek(ctx, b.pending, b.tried)
	b.passed = map[string]int{PassedUnreadable: b.passed[PassedUnreadable]} // for the others, only the last call counts
	b.order.Waiting = nil
	if b.Ordering.Bundles == Auction {
		err = b.auction(ctx, b.pending, until)
	} else {
		err = b.runInOrder(ctx, b.credit.byCredit(b.pending), until)
	}
	if err == nil {
		err = b.runBidders(ctx, until)
	}
	now := b.Clock.Now()
	b.order.Bundled += now.Sub(start)
	if len(b.tried) > tried {
		b.order.BundlesBegan, b.order.BundlesEnded = cmp.Or(b.order.BundlesBegan, start), now
	}
	return err
}
