// Package turns decides how much of the set's time each leader gets. It does no I/O and reads no clock.
//
// A round has one deadline, for the proposal and its check together. That bounds one turn. An account bounds their sum: each turn
// earns its leader the time that its subblock stands for, and costs what it has taken here, whether it wins or loses. A leader
// that owes more than a block time is skipped, and so pays its debt.
//
// All this only ever makes an operator vote for no block. So it needs no protocol version, and operators need not agree on it.
package turns

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

// Pace is that of the set. The zero value gives a round no more than its configured timeout, and a leader no debt.
type Pace struct {
	Block     time.Duration // the shortest block time
	Subblocks int           // of a slot
}

// Paced is a rotation's machine that knows the pace. Any goroutine may call it.
type Paced interface{ Pace() Pace }

// Round is how long a round has for its proposal and the check of that together. timeout is enough for a light subblock.
// No forecast or backlog changes it, as a leader can make those up.
func (p Pace) Round(timeout time.Duration, round int) time.Duration {
	return Extended(timeout, round) + Extended(p.Block, min(round, limits.BlockTimeGrowsFor))
}

// Extended returns what a first round's timeout is in another round.
func Extended(timeout time.Duration, round int) time.Duration {
	return timeout + time.Duration(min(max(round, 0), limits.TimeoutGrowsFor))*timeout/4
}

// Follow is for how long a voter's clients work on one forecast: the longest fill, and then the first round. It ends before
// a client that does not answer counts as down.
func (p Pace) Follow() time.Duration { return 2*p.Block + 500*time.Millisecond }

// Stall is how long after an agreed subblock the next leader's first round is surely over. The subblock is due a block time later.
func (p Pace) Stall() time.Duration { return 2*p.Block + time.Second }

// share is the time that a turn earns. Sealing and storing can take most of a slot, and may always fall to the same leader.
func (p Pace) share(o Outcome) time.Duration {
	if o == Sealed {
		return p.Block
	}
	return p.Block / time.Duration(max(p.Subblocks, 1))
}
