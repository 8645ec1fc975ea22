package slowness

import (
	"sync"
	"time"
)

// Patience is how long a block may take before that says something about its client. When the kind of transactions changes, one
// takes much longer than its leader has planned.
func Patience(blockTime time.Duration) time.Duration { return 2 * blockTime }

// Hopeless is how late a slot has to be for its calls to count against a client, whoever has chosen them. No single turn makes
// it so late: one has a round, and then the patience with storing.
func Hopeless(blockTime time.Duration) time.Duration { return 2 * Patience(blockTime) }

// Load tells a heavy block from a slow client. A leader chooses how long a slot's calls take. But after a block that was very
// late, honest leaders make small ones. So those calls count against the client only then. The zero value has seen no block.
// Safe for concurrent use.
type Load struct {
	mu     sync.Mutex
	late   float64 // the part of the power that has led the newest blocks, as far as they were all very late
	behind bool
}

// Delivered notes how long after its timestamp the chain has taken a block, and which part of the power its leader has.
func (l *Load) Delivered(late, blockTime time.Duration, power float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if late <= Patience(blockTime) {
		l.late, l.behind = 0, false
		return
	}
	l.late += power
	l.behind = 3*(l.late+power) >= 1 // the next leader is taken to have as much
}

// Behind says whether the last blocks were very late, and their leaders and the next one cannot all be faulty.
func (l *Load) Behind() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.behind
}

// Expects does nothing.
//
// Deprecated: gas excuses no wait, since a leader can choose slow gas.
func (*Load) Expects(uint64, time.Duration) {}

// Carries does nothing.
//
// Deprecated: as Expects.
func (*Load) Carries(uint64, time.Duration, time.Time) {}

// Excuse is zero.
//
// Deprecated: as Expects.
func (*Load) Excuse(time.Time) time.Duration { return 0 }
