package builder

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// memory is what a leader keeps about bundles from one subblock to the next.
type memory struct {
	waits      map[common.Hash]wait
	allowance  credit.Allowance
	starved    int           // see maxStarved
	lastRelays time.Duration // that the last subblock has spent on them
}

// wait is what the last run of a bundle has shown. It spares the leader further runs while nothing has changed.
type wait struct {
	cause  outcome.Cause
	chains []sequence.ChainID // with those that its transactions have called
	outcome.Needs
	skippedSlot sequence.Slot // in which it is not tried again
}

// bundling puts the waiting bundles into a draft, apart from wallets' transactions.
type bundling struct {
	draft    *draft
	attempts *attempts
	memory   *memory
	time     timing
	targets  targets
	queue    queue
	credit   rationing

	tried  map[common.Hash]bool // bundles
	passed map[string]int       // bundles that were not tried, by the reason
}

func newBundling(a *attempts, m *memory, turn time.Duration) *bundling {
	d, earlier := a.draft, m.waits
	m.waits = map[common.Hash]wait{}
	if len(earlier) > 0 { // only bundles that still wait are remembered
		for _, e := range d.pool.Pending(d.Slot) {
			if w, ok := earlier[e.Hash]; ok {
				m.waits[e.Hash] = w
			}
		}
	}
	m.allowance.Refill(d.Clock.Now(), turn)
	return &bundling{
		draft: d, attempts: a, memory: m, queue: newQueue(), time: timing{draft: d, lastRelays: m.lastRelays}, credit: rationing{d.Credit, &m.allowance},
		targets: targets{draft: d, sought: map[followed]time.Time{}, found: map[followed]engine.Found{}},
		tried:   map[common.Hash]bool{}, passed: map[string]int{},
	}
}

// beginPass begins one over the bundles that wait.
func (b *bundling) beginPass(ctx context.Context, pending []*bundlepool.Entry) {
	b.time.beginPass(b.draft.Clock.Now(), len(b.tried))
	b.targets.seek(ctx, pending, b.tried)
	b.passed = map[string]int{PassedUnreadable: b.passed[PassedUnreadable]} // for the others, only the last pass counts
	b.draft.order.Waiting = nil
}

// afterFills has those that had no room before tried again, in their order.
func (b *bundling) afterFills() {
	for hash := range b.queue.members {
		delete(b.tried, hash)
		if !b.time.tookOvertime {
			b.time.leastUntil = time.Time{} // a late slot still has time for what the fills leave
		}
	}
	b.queue = newQueue()
}

// endTurn tells senders why their bundles wait, and returns how many were not tried, by the reason.
func (b *bundling) endTurn() map[string]int {
	b.draft.order.Waiting = append(b.draft.order.Waiting, b.queue.waiting...)
	b.passed[PassedRoom] = len(b.queue.waiting)
	return b.passed
}
