package builder

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// walletsShare: bundles leave wallets' transactions one of so many parts of the time. Each side gets what the other does not use.
const walletsShare = 2

// passes goes over the bundle pool whenever that changes, and divides the time between bundles and wallets' transactions.
type passes struct {
	*draft
	attempts *attempts
	bundles  *bundling
	wallets  *wallets
}

func (b *Builder) newPasses(d *draft) *passes {
	a := newAttempts(d, b.slot.RelayGas)
	turn := max(d.Times.Cut.Sub(d.Clock.Now()), d.Times.MinFill)
	return &passes{draft: d, attempts: a, bundles: newBundling(a, &b.memory, turn), wallets: newWallets(a, &b.wallets, turn)}
}

// run makes the passes on one side of the fills.
func (p *passes) run(ctx context.Context) error {
	if p.bundles.time.beforeFills() {
		if p.Ordering.Bundles == Auction { // it waits for bids, until there is only the time left that bundles take
			_ = p.Clock.SleepCtx(ctx, p.Times.Fill.Add(-p.Times.Rest-p.Times.Ahead).Sub(p.Clock.Now()))
		}
		return p.runUntil(ctx, p.Times.Fill, p.Times.Ahead+p.Times.Early)
	}
	p.bundles.afterFills()
	p.wallets.afterFills()
	ahead := p.Times.Ahead
	if p.order.CutShort { // under a backlog, no time is spent on waiting for bundles
		ahead += p.Times.Rest
	}
	if err := p.runUntil(ctx, p.Times.Cut, ahead); err != nil {
		return err
	}
	passed := p.bundles.endTurn()
	p.wallets.endTurn(passed)
	for reason, n := range passed {
		if n > 0 {
			p.Metrics.BundlesPassedOver(reason, n)
		}
	}
	return nil
}

// runUntil runs bundles as they come, until a time. If that has passed, it still tries the bundles that
// wait already. If none waits, it ends so much ahead of it.
func (p *passes) runUntil(ctx context.Context, until time.Time, ahead time.Duration) error {
	for ctx.Err() == nil {
		changed := p.pool.Changed()
		if err := p.runPending(ctx, until); err != nil {
			return err
		}
		left := until.Sub(p.Clock.Now()) - ahead
		if left <= 0 {
			break
		}
		timer := p.Clock.NewTimer(left)
		select {
		case <-changed:
		case <-timer.Ch():
		case <-ctx.Done():
		}
		timer.Stop()
	}
	return ctx.Err()
}

// runPending tries all that waits once.
func (p *passes) runPending(ctx context.Context, until time.Time) (err error) {
	start, begun := p.Clock.Now(), p.attempts.begun
	var bundles, ofWallets []*bundlepool.Entry
	for _, e := range p.pool.Pending(p.Slot) {
		if isUnmarkedWalletTx(e) {
			ofWallets = append(ofWallets, e)
		} else {
			bundles = append(bundles, e)
		}
	}
	p.bundles.beginPass(ctx, bundles)
	p.wallets.beginPass(ofWallets)
	if p.Ordering.Bundles == Auction {
		err = p.auction(ctx, bundles, until)
	} else {
		err = p.shareTime(ctx, lotsOf(p.bundles.credit.byCredit(bundles)), until)
	}
	p.wallets.endPass()
	now := p.Clock.Now()
	p.order.Bundled += now.Sub(start)
	if p.attempts.begun > begun {
		p.order.BundlesBegan, p.order.BundlesEnded = cmp.Or(p.order.BundlesBegan, start), now
	}
	return err
}

// shareTime runs lots for their part of the time, then the wallets' queue, and then the remaining lots.
func (p *passes) shareTime(ctx context.Context, lots []*lot, until time.Time) error {
	yield := until.Add(-until.Sub(p.Clock.Now()) / walletsShare)
	rest, err := p.bundles.runInOrder(ctx, lots, yield, until)
	if err != nil {
		return err
	}
	steps := len(p.order.Steps)
	if err := p.wallets.run(ctx, until); err != nil {
		return err
	}
	if len(p.order.Steps) > steps {
		clear(p.bundles.queue.nonces)
	}
	_, err = p.bundles.runInOrder(ctx, rest, until, until)
	return err
}

// auction tries bundles, and the wallets' transactions that enter, in the order of their payments.
func (p *passes) auction(ctx context.Context, bundles []*bundlepool.Entry, until time.Time) (err error) {
	lots := lotsOf(slices.DeleteFunc(bundles, p.bundles.passesOver))
	var entered []*lot
	if len(lots)+p.wallets.unheard() > 1 {
		entered, err = p.wallets.enterAuction(ctx, until)
		if err != nil {
			return err
		}
	}
	if len(lots)+len(entered) < 2 {
		return p.shareTime(ctx, lots, until)
	}
	lots, err = p.bundles.rank(ctx, lots, entered, until)
	if err != nil {
		return err
	}
	if err := p.shareTime(ctx, lots, until); err != nil {
		return err
	}
	p.bundles.endAuction(lots)
	return nil
}
