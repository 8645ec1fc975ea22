package builder

import (
	"context"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// lacksSubsidy says whether a bundle would need a budget that has run out in this slot.
func (b *bundling) lacksSubsidy(e *bundlepool.Entry) bool {
	a := b.attempts.account(e)
	return a != nil && a.Exhausted() && e.Bid.Cmp(fees.For(leastRelayGas, b.draft.baseFee(a.Chain))) <= 0
}

// spareSearch spares a bundle the same search in every subblock if it waits through no fault of its own, and says so.
func (b *bundling) spareSearch(e *bundlepool.Entry, x *execution, o *outcome.Outcome) bool {
	queues := o.Cause == outcome.NoRoom || o.Cause == outcome.NoTime
	if !o.Blameless || queues || !e.Bundle.Syncs() {
		return false
	}
	w := wait{cause: o.Cause, chains: x.work.Chains, Needs: outcome.Needs{Parts: o.Parts}}
	if o.Cause != outcome.NoChain { // which its needs show
		w.skippedSlot = b.draft.Slot
	}
	b.memory.waits[e.Hash] = w
	return true
}

// takeTurn runs a bundle, and notes its outcome.
func (b *bundling) takeTurn(ctx context.Context, e *bundlepool.Entry, kept []Kept, until time.Time) error {
	earlier := b.memory.waits[e.Hash]
	turn := b.time.beginTurn(len(b.tried), earlier.cause, until)
	x := b.attempts.begin(e, kept, Attempt{
		Room: b.draft.books, Metered: b.draft.needsMeter(e, earlier.Needs), Metrics: b.draft.Metrics, Fair: turn.share >= fairShare,
		OutOfTime: func() bool { return b.time.isOver(turn) },
		Enter:     b.draft.enter,
		Leading:   b.targets.leading(e.Bundle),
	})
	x.timeHad = func() outcome.Time { return b.time.had(turn, until) }
	o, err := x.try(ctx, b.attempts.limits(e))
	if err != nil {
		return err
	}
	ended := b.draft.Clock.Now()
	overtime, excused := b.time.endTurn(turn, ended), b.spareSearch(e, x, o)
	if x.unfunded && o.Cause != outcome.Included {
		if account, err := b.draft.blocks[o.Chain].Session.Account(ctx, b.draft.Relayer.Address()); err == nil { // else the session's next call fails too
			b.draft.Backlog.Lacks(o.Chain, account.Balance)
		}
	}
	switch w := (wait{cause: o.Cause, chains: x.work.Chains, Needs: o.Needs}); o.Cause {
	case outcome.Included:
		b.queue.executed(e)
		b.attempts.keep(e, x)
	case outcome.Underpriced:
		w.skippedSlot = b.draft.Slot
		b.memory.waits[e.Hash] = w
		b.queue.holdsUp(e)
	case outcome.NoRoom:
		b.memory.waits[e.Hash] = w
		b.queue.join(e, o.Chain)
	case outcome.NoTime:
		switch {
		case o.Blameless:
			b.queue.join(e, 0)
		case o.SkipsSlot:
			w.skippedSlot = b.draft.Slot
		}
		if overtime {
			b.memory.waits[e.Hash], excused = w, turn.share == 0
		}
	default:
		if o.Blameless {
			b.queue.holdsUp(e)
		}
	}
	b.credit.charge(e, x, o.Cause, excused)
	b.attempts.report(e, x, o)
	return nil
}
