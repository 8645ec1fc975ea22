package builder

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// memory is what a leader keeps from one subblock to the next.
type memory struct {
	waits      map[common.Hash]wait
	allowance  credit.Allowance
	bidding    bidding
	starved    int           // see maxStarved
	lastRelays time.Duration // that the last subblock has spent on them
}

// wait is what the last run of a bundle has shown. It spares the leader further runs while nothing has changed.
type wait struct {
	cause  outcome.Cause
	chains []sequence.ChainID // with those that its transactions have called
	outcome.Needs
	work    *fees.Work    // of a run that was underpriced
	sitsOut sequence.Slot // in which it is not tried again
}

// bundling puts the waiting bundles into a draft.
type bundling struct {
	*draft
	*memory
	time    timing
	targets targets
	queue   queue
	credit  rationing
	budget  *outcome.Budget // of the relayer
	purse   *subsidy.Purse

	pending  []*bundlepool.Entry                 // when the last pass began
	inBlocks map[common.Hash]bool                // bundles that are in the blocks already
	tried    map[common.Hash]bool                // bundles
	outcomes map[common.Hash]*bundlepool.Outcome // of those that have run
	names    map[bundlepool.Name]bool            // of bundles that were executed, which no other can replace any more
	passed   map[string]int                      // bundles that were not tried, by the reason
}

func (b *bundling) takeName(e *bundlepool.Entry) {
	if n, ok := e.Name(); ok {
		b.names[n] = true
	}
}

// account is the one that pays for a bundle's relay steps, nil if it has none or nothing limits them. An
// intent's fee pays for its carriers.
func (b *bundling) account(e *bundlepool.Entry) *outcome.Account {
	i := slices.IndexFunc(e.Bundle.Items, func(it sequence.BundleItem) bool { return it.Relay() || it.Sync && b.Relays.CapsCarriers })
	if i < 0 || e.Bundle.Intent() != nil || b.Relays.SlotGas == 0 || b.Relays.SenderGas == 0 {
		return nil
	}
	return &outcome.Account{Budget: b.budget, Sender: e.Payer(i), Item: i, Chain: e.Bundle.Items[i].Chain}
}

func (b *bundling) limits(e *bundlepool.Entry) limits { return limits{b.Budget, b.account(e), b.purse} }

// lacksSubsidy says whether a bundle would need a budget that has run out in this slot.
func (b *bundling) lacksSubsidy(e *bundlepool.Entry) bool {
	a := b.account(e)
	return a != nil && a.Exhausted() && e.Bid.Cmp(fees.For(leastRelayGas, b.baseFee(a.Chain))) <= 0
}

// begin prepares a run of a bundle. While its brackets are hindered, transactions that call nobody still run.
func (b *bundling) begin(e *bundlepool.Entry, kept []Kept, at Attempt) *execution {
	at.Slot, at.Blocks, at.Check, at.SyncChains, at.Version = b.Slot, b.blocks, b.Check, b.SyncChains, b.Version
	at.Relayer, at.Refunds, at.Leading = b.Relayer, b.Refunds, b.targets.leading(e.Bundle)
	x := at.begin(e.Bundle, kept)
	x.work.CapsCarriers, x.measure = b.Relays.CapsCarriers, e.Measure()
	if pool, ok := b.Bundles.(interface{ Reorged(*bundlepool.Entry) bool }); ok && bundlepool.IsLone(e.Bundle) {
		x.reorged = pool.Reorged(e)
	}
	if e.Bundle.Syncs() && b.Failsafe() {
		x.hindrance = outcome.New(outcome.Hindered, 0, "it calls another chain, and the failsafe is on")
	}
	return x
}

// spareSearch spares a bundle the same search in every subblock if it waits through no fault of its own, and says so.
func (b *bundling) spareSearch(e *bundlepool.Entry, x *execution, o *outcome.Outcome) bool {
	if !o.Blameless || o.Cause == outcome.NoRoom || !e.Bundle.Syncs() {
		return false
	}
	w := wait{cause: o.Cause, chains: x.work.Chains, Needs: outcome.Needs{Parts: o.Parts}}
	if o.Cause != outcome.NoChain { // which its needs show
		w.sitsOut = b.Slot
	}
	b.waits[e.Hash] = w
	return true
}

// takeTurn runs a bundle, and notes its outcome.
func (b *bundling) takeTurn(ctx context.Context, e *bundlepool.Entry, kept []Kept, until time.Time) error {
	earlier := b.waits[e.Hash]
	turn := b.time.beginTurn(len(b.tried), earlier.cause, until)
	x := b.begin(e, kept, Attempt{
		Room: b.books, Metered: b.needsMeter(e, earlier.Needs), Metrics: b.Metrics, Fair: turn.share >= fairShare,
		OutOfTime: func() bool { return b.time.isOver(turn) },
		Enter:     b.enter,
	})
	o, x, err := b.try(ctx, e, x)
	if err != nil {
		return err
	}
	ended := b.Clock.Now()
	overtime, excused := b.time.endTurn(turn, ended), b.spareSearch(e, x, o)
	if relays.LacksFunds(x.Refusal) && o.Item >= 0 && e.Bundle.Items[o.Item].Relay() {
		if account, err := b.blocks[o.Chain].Session.Account(ctx, b.Relayer.Address()); err == nil { // else the session's next call fails too
			b.Backlog.Lacks(o.Chain, account.Balance)
		}
	}
	switch w := (wait{cause: o.Cause, chains: x.work.Chains, Needs: o.Needs}); o.Cause {
	case outcome.Included:
		b.keep(e, x)
	case outcome.Underpriced:
		w.sitsOut, w.work = b.Slot, new(x.work)
		b.waits[e.Hash] = w
		b.queue.holdsUp(e)
	case outcome.NoRoom:
		b.waits[e.Hash] = w
		b.queue.join(e, o.Chain)
	case outcome.NoTime:
		switch {
		case len(x.used)+e.Bundle.Terms.Cost() == 0 || turn.share == 0 || !x.Fair && len(b.order.Steps) > 0: // others have had the time
			o.Blameless = true
			b.queue.join(e, 0)
		case !x.Fair && turn.first && ended.After(b.time.overtime): // it has had all the overtime
			w.sitsOut, o.Timeout = b.Slot, turn.began.Before(until) // else the leader was slow before
		}
		if overtime {
			b.waits[e.Hash], excused = w, turn.share == 0
		}
	default:
		if o.Blameless {
			b.queue.holdsUp(e)
		}
	}
	b.credit.charge(e, x, o.Cause, excused)
	b.report(e, x, o)
	return nil
}

func (b *bundling) enter(ctx context.Context, chain sequence.ChainID) error {
	return b.readRoom(ctx, chain)
}

// try makes an attempt. If a wallet's bracket has run and failed, or a bidder's has not come about, a second one runs it alone.
func (b *bundling) try(ctx context.Context, e *bundlepool.Entry, x *execution) (*outcome.Outcome, *execution, error) {
	o, err := x.try(ctx, b.limits(e))
	if err != nil || o.Cause == outcome.Included || len(x.kept) > 0 || !runsAlone(e.Bundle, e.Transactions[0]) {
		return o, x, err
	}
	bids := x.ceiling > 0 && !x.unable && !errors.Is(x.Refusal, engine.ErrCold)
	if !bids && !x.broken {
		return o, x, nil
	}
	alone := b.begin(e, nil, *x.Attempt)
	alone.abort = &synccall.Abort{Reason: o.Reason}
	alone.used, alone.vain = maps.Clone(x.used), x.used
	o, err = alone.try(ctx, b.limits(e))
	return o, alone, err
}

// keep adds a bundle that was included to the order.
func (b *bundling) keep(e *bundlepool.Entry, x *execution) {
	b.inBlocks[e.Hash] = true
	b.queue.executed(e)
	b.Cost += e.Bundle.Terms.Cost()
	b.takeName(e)
	if _, led := sequence.Own(x.steps); led { // it stays a plain transaction, whose messages may be relayed
		b.relays.Sent(x.steps[0].Chain, x.Results[0])
	}
	b.add(x.Results, x.steps...)
}

// report notes the outcome of a bundle's last attempt.
func (b *bundling) report(e *bundlepool.Entry, x *execution, o *outcome.Outcome) {
	if report := o.Report(b.Slot, x.items); b.outcomes[e.Hash] != nil {
		*b.outcomes[e.Hash] = *report
	} else {
		b.outcomes[e.Hash], b.order.Bundles = report, append(b.order.Bundles, Tried{e.Hash, report})
	}
}
