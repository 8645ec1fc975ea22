package builder

import (
	"context"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// runInOrder tries lots until the time is over. At an earlier moment it yields, and returns those that remain.
func (b *bundling) runInOrder(ctx context.Context, lots []*lot, yield, until time.Time) (rest []*lot, _ error) {
	for i, l := range lots {
		if len(b.tried) > 0 && !b.time.mayBegin(yield) && b.time.mayBegin(until) {
			return lots[i:], nil
		}
		if l.run == nil && b.passesOver(l.Entry) {
			continue
		}
		if len(b.tried) > 0 && !b.time.mayBegin(until) && !b.time.inOvertime(b.time.lastBegin) {
			for _, l := range lots[i:] { // they wait for the next pass, or the next subblock
				if l.run == nil && !b.dealtWith(l.Entry) {
					b.passed[PassedTime]++
				}
			}
			return nil, nil
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if err := b.runLot(ctx, l, until); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (b *bundling) runLot(ctx context.Context, l *lot, until time.Time) error {
	if l.run == nil {
		return b.runBundle(ctx, l.Entry, until)
	}
	b.tried[l.Hash] = true
	b.queue.executed(l.Entry)
	return l.run(ctx)
}

func (b *bundling) dealtWith(e *bundlepool.Entry) bool {
	return b.tried[e.Hash] || b.queue.members[e.Hash] || b.attempts.inBlocks[e.Hash]
}

// passesOver says whether a bundle is not tried, and counts the reason.
func (b *bundling) passesOver(e *bundlepool.Entry) bool {
	name, named := e.Name()
	namesakeHasRun := named && b.attempts.names[name]
	intentHasRun := b.draft.carried[e.Digest()].Chain != 0
	switch {
	case b.dealtWith(e), namesakeHasRun, intentHasRun:
		return true
	case b.draft.mayEnd(e.Hash), b.memory.waits[e.Hash].skippedSlot == b.draft.Slot:
		// Not counted: it may be ending, or its last attempt has put it off for this slot.
	case b.draft.Cost+e.Bundle.Terms.Cost() > sequence.MaxSubblockConditionCost:
		b.passed[PassedTime]++
	case !b.haveBlocks(e, b.chains(e)):
		b.passed[PassedChains]++
	case !b.draft.Budget.Admits(b.chains(e)):
		b.passed[PassedSize]++
	case b.draft.Failsafe() && e.Executes():
		b.passed[PassedFailsafe]++
	case slices.Contains(b.draft.Skip, e.Hash):
		b.passed[PassedDoubt]++
	case b.targets.waits(e.Bundle):
		b.passed[PassedFollows]++
	case !e.Bundle.Syncs() && b.lacksSubsidy(e):
		b.passed[PassedRelays]++
	case !b.credit.affords(e):
		b.passed[PassedCredit]++
	default:
		return false
	}
	b.queue.holdsUp(e)
	return true
}

// runBundle tries a bundle, unless it would wait anyway.
func (b *bundling) runBundle(ctx context.Context, e *bundlepool.Entry, until time.Time) error {
	kept, err := b.draft.Surviving(ctx, e.Hash)
	if err != nil {
		b.tried[e.Hash] = true
		b.passed[PassedUnreadable]++
		b.draft.Log.Warn("Bundle waits: its transactions in earlier blocks cannot be read", "bundle", e.Hash, "slot", b.draft.Slot, "err", err)
		return nil
	}
	asked := b.draft.Clock.Now()
	if err := b.draft.readRoom(ctx, b.chains(e)...); err != nil {
		return err
	}
	b.time.waited(b.draft.Clock.Since(asked))
	if len(kept) == 0 {
		if waits, err := b.queues(ctx, e); waits || err != nil {
			return err
		}
	}
	b.tried[e.Hash] = true
	if len(kept) == 0 && b.draft.Version >= protocol.V3 {
		// The pool has checked those that were sent to it, but also has decrypted bundles that a reorg has undone.
		if err := e.CheckMarks(common.Address{}); err != nil {
			b.draft.order.Bundles = append(b.draft.order.Bundles, Tried{e.Hash, outcome.New(outcome.Failed, 0, "%v", err).Report(b.draft.Slot, nil)})
			return nil
		}
	}
	return b.takeTurn(ctx, e, kept, until)
}

// queues says whether a bundle waits without an attempt, and notes why.
func (b *bundling) queues(ctx context.Context, e *bundlepool.Entry) (bool, error) {
	why := b.lackOfRoom(e)
	if why == nil {
		if held, err := b.queue.heldUp(ctx, e, b.draft.blocks); !held {
			return false, err
		}
		why = outcome.New(outcome.Hindered, 0, "its nonce is too high, while an earlier bundle of its sender waits")
	}
	b.queue.join(e, why.Chain)
	b.queue.waiting = append(b.queue.waiting, b.draft.untried(e, why))
	return true, nil
}

// lackOfRoom says why an attempt would find no room. A bundle may use less gas than it declares, and pay more than its tips. The first in
// the queue always gets to show that, and the others while little is wasted.
func (b *bundling) lackOfRoom(e *bundlepool.Entry) *outcome.Outcome {
	if known, ok := b.memory.waits[e.Hash]; ok {
		return known.Unmet(b.draft.books)
	}
	most, least := b.draft.declared(e)
	if least.Outgrow(b.draft.books) {
		return nil
	}
	if why := most.Unmet(b.draft.books); why == nil || b.queue.chains[why.Chain] && !b.credit.Spares(e.Declared().Total()) {
		return why
	}
	return least.Unmet(b.draft.books)
}

// chains are a bundle's, with those that its transactions have called when it had to wait.
func (b *bundling) chains(e *bundlepool.Entry) []sequence.ChainID {
	if w, ok := b.memory.waits[e.Hash]; ok {
		return w.chains
	}
	return e.Bundle.Chains()
}

// haveBlocks says whether a bundle's chains take transactions in this slot, in blocks with the same L1 origin. If it waits for
// the origins to meet, its sender is told so.
func (b *bundling) haveBlocks(e *bundlepool.Entry, chains []sequence.ChainID) bool {
	open := true
	for _, id := range chains {
		if first, other := b.draft.blocks[chains[0]], b.draft.blocks[id]; first == nil || other == nil {
			open = false
		} else if other.L1Origin != first.L1Origin {
			why := outcome.New(outcome.NoChain, id, "not tried while chains %s and %s have different L1 origins: an L1 reorg could split it", first.Chain, id)
			b.draft.order.Waiting = append(b.draft.order.Waiting, b.draft.untried(e, why))
			return false
		}
	}
	return open
}
