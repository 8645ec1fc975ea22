package pace

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
)

// Scheduled is the rule's choice, with its times.
type Scheduled struct {
	lineup.Choice
	// Pause is how long a leader waits before it asks again. Zero: it can begin the slot now.
	Pause time.Duration
	// Due is when the slot's first subblock is to be proposed. An offer is due at once, and the voters follow its proposal.
	Due time.Time
	// CheckUntil is how long a voter waits for its own slow client to check an offer. If the round is lost, the next leader has
	// no draft, and still needs the time of a fill.
	CheckUntil time.Time
}

// Schedule gives a choice its times.
func Schedule(now time.Time, c lineup.Choice, times plan.Config) Scheduled {
	next := Scheduled{Choice: c, Pause: plan.Poll, Due: now.Add(plan.Poll)}
	if c.Slot != 0 {
		next.Due = times.Cut(c.Slot, c.Interval, 0)
	}
	next.CheckUntil = next.Due.Add(times.SealLead - times.FillLead)
	if atLeast := now.Add(plan.Poll); next.CheckUntil.Before(atLeast) {
		next.CheckUntil = atLeast
	}
	if c.Offer != 0 {
		next.Due = now
	}
	if len(c.Chains) > 0 {
		// No block is started more than its block time ahead, as upstream.
		begin := time.Unix(int64(c.Slot), 0).Add(-c.Interval - times.Early())
		next.Pause = min(max(0, begin.Sub(now)), plan.Poll)
	}
	return next
}
