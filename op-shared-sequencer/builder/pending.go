package builder

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// runBundlesUntil runs bundles as they come, until a time. If that has passed, it still tries the bundles that
// wait already. If none waits, it ends Times.Ahead earlier.
func (r *run) runBundlesUntil(ctx context.Context, until time.Time) error {
	for {
		changed := r.Bundles.Changed()
		if err := r.runPending(ctx, until); err != nil {
			return err
		}
		left := until.Sub(r.Clock.Now()) - r.Times.Ahead
		if left <= 0 {
			return ctx.Err()
		}
		timer := r.Clock.NewTimer(left)
		select {
		case <-changed:
		case <-timer.Ch():
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// runPending tries every waiting bundle once. When the slot is late, bundles still begin for half as long as a fill
// gets: with only one in each subblock, a few a second would make all others queue.
func (r *run) runPending(ctx context.Context, until time.Time) error {
	start, tried := r.Clock.Now(), len(r.tried)
	defer func() {
		now := r.Clock.Now()
		r.order.Bundled += now.Sub(start)
		if len(r.tried) == tried {
			return
		}
		if r.order.BundlesEnded = now; r.order.BundlesBegan.IsZero() {
			r.order.BundlesBegan = start
		}
	}()
	if tried == 0 || r.leastUntil.IsZero() {
		r.leastUntil = start.Add(r.Times.MinFill / 2)
	}
	if r.firstPass = r.overtime.IsZero(); r.firstPass {
		r.lastBegin, r.overtime = start.Add(fairShare/2), start.Add(fairShare)
	}
	pending := r.Bundles.Pending(r.Slot)
	r.seek(ctx, pending)
	r.passed = passed{unreadable: r.passed.unreadable} // for the others, only the last call counts
	r.order.Waiting = nil
	if r.Ordering.Bundles == Auction {
		return r.auction(ctx, pending, until)
	}
	return r.runInOrder(ctx, r.byCredit(pending), until)
}

// runInOrder tries bundles until the time is over.
func (r *run) runInOrder(ctx context.Context, pending []*bundlepool.Entry, until time.Time) error {
	for i, e := range pending {
		if r.passes(e) {
			continue
		}
		if len(r.tried) > 0 && !r.mayBegin(until) && !r.inOvertime(r.lastBegin) {
			for _, e := range pending[i:] { // they wait for the next slot
				if !r.tried[e.Hash] && !r.queue.crowded[e.Hash] && !r.inBlocks[e.Hash] {
					r.passed.late++
				}
			}
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := r.runBundle(ctx, e, until); err != nil {
			return err
		}
	}
	return nil
}

// passes says whether a bundle is not tried, and counts the reason.
func (r *run) passes(e *bundlepool.Entry) bool {
	switch {
	case r.tried[e.Hash] || r.queue.crowded[e.Hash] || r.inBlocks[e.Hash] || r.replaced(e) || r.carried[e.Digest()].Chain != 0:
		return true
	case r.Ending != nil && r.Ending(e.Hash):
	case r.bills[e.Hash] != nil && r.bills[e.Hash].hinderedIn == r.Slot:
	case r.cost+e.Bundle.Terms.Cost() > sequence.MaxSubblockConditionCost:
		r.passed.late++
	case !r.open(r.chains(e)):
		r.passed.chains++
		r.noteOrigins(e)
	case !r.Budget.Admits(r.chains(e)):
		r.passed.size++
	case r.Failsafe() && e.Executes():
		r.passed.failsafe++
	case slices.Contains(r.Skip, e.Hash):
		r.passed.doubt++
	case r.waits(e.Bundle):
		r.passed.follows++
	case !e.Bundle.Syncs() && r.lacksSubsidy(e):
		r.passed.relays++
	case !r.affords(e):
		r.passed.credit++
	default:
		return false
	}
	r.queue.holdsUp(e)
	return true
}

// runBundle tries a bundle.
func (r *run) runBundle(ctx context.Context, e *bundlepool.Entry, until time.Time) error {
	kept, err := r.Surviving(ctx, e.Hash)
	if err != nil {
		r.tried[e.Hash] = true
		r.passed.unreadable++
		r.Log.Warn("Bundle waits: its transactions in earlier blocks cannot be read", "bundle", e.Hash, "slot", r.Slot, "err", err)
		return nil
	}
	if err := r.readRoom(ctx, r.chains(e)...); err != nil {
		return err
	}
	if len(kept) == 0 {
		if waits, err := r.queues(ctx, e); waits || err != nil {
			return err
		}
	}
	r.tried[e.Hash] = true
	if len(kept) == 0 && r.Version >= protocol.V3 {
		// The pool has checked those that were sent to it, but also has decrypted bundles that a reorg has undone.
		if err := e.CheckMarks(common.Address{}); err != nil {
			f := failure{Failure: bundlepool.Failure{Item: -1, Reason: err.Error()}}
			r.order.Bundles = append(r.order.Bundles, Tried{e.Hash, f.outcome(r.Slot, nil)})
			return nil //nolint:nilerr // the bundle has failed, not the subblock
		}
	}
	return r.attempt(ctx, e, kept, until)
}

// attempt runs a bundle, and notes what came of it.
func (r *run) attempt(ctx context.Context, e *bundlepool.Entry, kept []Kept, until time.Time) error {
	turn := r.beginTurn(r.bills[e.Hash], until)
	at := Attempt{
		Slot: r.Slot, Blocks: r.blocks, Check: r.Check, Relayer: r.Relayer, Refunds: r.Refunds, Room: r.books, Metered: r.needsMeter(e),
		OutOfTime: func() bool { return r.isOver(turn) }, Fair: turn.share >= fairShare, Metrics: r.Metrics,
		Leading: r.leading(e.Bundle), budget: r.Budget, subsidize: func(a *attempt) error { return r.subsidize(e, a) },
		SyncChains: r.SyncChains, Enter: r.enter, hindrance: r.hindrance(e),
	}
	outcome, steps, err := at.Run(ctx, e.Bundle, kept)
	if err != nil {
		return err
	}
	ended := r.Clock.Now()
	if r.endTurn(turn, ended) && at.overdue {
		at.bill.partial, at.bill.long, r.bills[e.Hash] = true, true, at.bill
		at.hindered = turn.share == 0
	}
	r.noteHindered(e, &at, outcome.Result.Failed)
	r.charge(e, &at, outcome)
	if f := outcome.Result.Failed; lacksFunds(at.Refusal) && f.Item >= 0 && e.Bundle.Items[f.Item].Relay() {
		r.noteUnfunded(ctx, r.blocks[f.Chain])
	}
	r.noteOutcome(e, outcome)
	switch f := outcome.Result.Failed; {
	case at.crowded:
		r.bills[e.Hash] = at.bill
		r.queue.join(e, f.Chain)
	case at.overdue && (len(at.used)+e.Bundle.Terms.Cost() == 0 || turn.share == 0 || !at.Fair && len(r.order.Steps) > 0): // others have had the time
		f.Blameless = true
		r.queue.join(e, 0)
	case at.overdue && !at.Fair && turn.first && ended.After(r.overtime):
		// It has had all the overtime. This leader's other subblocks of the slot are spared.
		at.bill.hinderedIn = r.Slot
		f.Timeout = turn.began.Before(until) // else the leader was slow before
	case f != nil:
		if f.Blameless {
			r.queue.holdsUp(e)
		}
	default:
		r.queue.executed(e)
		r.cost += e.Bundle.Terms.Cost()
		r.recordExecuted(e)
		if _, led := sequence.Own(steps); led { // it stays a plain transaction, whose messages may be relayed
			r.recordSent(steps[0].Chain, at.Results[0])
		}
	}
	r.add(at.Results, steps...)
	return nil
}

// noteOutcome replaces that of an attempt before the fills.
func (r *run) noteOutcome(e *bundlepool.Entry, o *bundlepool.Outcome) {
	if earlier := r.outcomes[e.Hash]; earlier != nil {
		*earlier = *o
		return
	}
	r.outcomes[e.Hash] = o
	r.order.Bundles = append(r.order.Bundles, Tried{e.Hash, o})
}

// recordExecuted records that no other bundle can replace this one any more.
func (r *run) recordExecuted(e *bundlepool.Entry) {
	if n, ok := e.Name(); ok {
		r.names[n] = true
	}
}

// replaced says whether a bundle came too late to replace one that was executed.
func (r *run) replaced(e *bundlepool.Entry) bool {
	n, ok := e.Name()
	return ok && r.names[n]
}

// chains are a bundle's, with those that its transactions have called when it had to wait.
func (r *run) chains(e *bundlepool.Entry) []sequence.ChainID {
	if known := r.bills[e.Hash]; known != nil {
		return known.chains()
	}
	return e.Bundle.Chains()
}

// enter is Attempt.Enter.
func (r *run) enter(ctx context.Context, chain sequence.ChainID) error {
	if r.blocks[chain] == nil {
		return nil
	}
	return r.readRoom(ctx, chain)
}

// open says whether some chains take transactions in this slot, in blocks with the same L1 origin.
func (r *run) open(chains []sequence.ChainID) bool {
	for _, id := range chains {
		if r.blocks[id] == nil || r.blocks[id].L1Origin != r.blocks[chains[0]].L1Origin {
			return false
		}
	}
	return true
}

// noteOrigins gives a bundle its reason, if it waits for the L1 origins of its chains to meet.
func (r *run) noteOrigins(e *bundlepool.Entry) {
	chains := r.chains(e)
	for _, id := range chains[1:] {
		if first, b := r.blocks[chains[0]], r.blocks[id]; first != nil && b != nil && b.L1Origin != first.L1Origin {
			why := &bundlepool.Failure{Item: -1, Chain: id, Reason: fmt.Sprintf(
				"not tried while chains %s and %s have different L1 origins: an L1 reorg could split it", first.Chain, id)}
			r.order.Waiting = append(r.order.Waiting, Tried{e.Hash, &bundlepool.Outcome{Kind: bundlepool.Wait, Result: bundlepool.BundleResult{Slot: r.Slot, Failed: why}}})
			return
		}
	}
}
