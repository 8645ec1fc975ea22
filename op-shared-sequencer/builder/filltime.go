package builder

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// catchUpSlots is over how many slots a delay is spread under a backlog.
const catchUpSlots = 3

// forFill is how long a fill should take that begins at start. One that begins early gets no more than was planned: a larger
// block would take the next slot's time. One that begins late shares the loss with its seal, which shrinks with it.
func (t *Times) forFill(start time.Time) time.Duration {
	planned := t.Cut.Sub(t.Fill) + t.Early - t.Rest
	left := t.Cut.Sub(start) - t.Rest
	if t.Ahead > 0 {
		left = time.Duration(float64(left) * float64(planned) / float64(planned+t.Ahead))
	}
	if t.Slack > 0 { // the next slots share the loss too, so that no block is nearly empty
		shared := planned - (planned-left)/catchUpSlots
		// After the cut, voters count the slack from the round's begin, and opening the blocks has taken some of it.
		granted := max(t.Cut.Add(t.Slack).Sub(start), t.Slack*2/3)
		left = max(left, min(shared, granted))
	}
	return max(min(planned, left), t.MinFill)
}

// isLate says whether less time is left than a fill gets in any case.
func (t *Times) isLate(now time.Time) bool { return t.Cut.Sub(now)-t.Rest <= t.MinFill }

// patienceOfFill is how long a fill that begins now may take to run transactions for MinFill. Before its first one it waits
// until the mempool has dropped the parent's transactions, and then reads and sorts all others. A late slot begins right after
// its parent, so with a full mempool that takes longer than MinFill. The chain would pay for it in every block, and carry nothing.
func (d *draft) patienceOfFill(now time.Time) time.Duration {
	underBacklog := d.Times.Slack > 0
	if !underBacklog && !d.Times.isLate(now) {
		return 0
	}
	spare := d.Times.Patience / 2 // a leader that used all of every round would run into debt, and be skipped
	// Patience counts from the first fill, so a refill gets only what is left of it.
	for left := d.Times.Patience - now.Sub(d.order.FillBegan); left > d.Times.MinFill; left -= left / 4 {
		if d.Pressed == nil || !d.Pressed(left+spare) {
			return left
		}
	}
	return 0
}

// target turns a fill's time into gas, at a chain's usual rate. There is none if the rate is unknown. Its times bound the
// harm of a wrong rate.
func (t *Times) target(start time.Time, planned time.Duration, gasPerSecond float64) engine.FillTarget {
	gas := uint64(gasPerSecond * planned.Seconds())
	if gas == 0 {
		return engine.FillTarget{}
	}
	latest := t.Cut.Add(t.Slack / 4) // a client that fills slowly answers late too
	longest := max(planned, min(planned+t.Slack, latest.Sub(start)))
	return engine.FillTarget{Gas: gas, MinTime: max(planned/2, t.MinFill), MaxTime: longest}
}
