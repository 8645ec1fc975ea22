package slowness

import (
	"sync"
	"time"
)

const (
	// leastGasRate is the gas that a client is expected to run, seal and store in a second.
	leastGasRate = 20_000_000
	// mostExcused is by how many block times large blocks may make a slot late.
	mostExcused = 2
	// excuseLasts is for how many block times they may: the set has to catch up afterwards.
	excuseLasts = 3 * mostExcused
)

// Load tells a large block from a slow client. When the kind of transactions changes, one block can take much longer than the
// leader has planned, and the next ones are smaller. The zero value has seen no block. Safe for concurrent use.
type Load struct {
	mu     sync.Mutex
	newest time.Duration // the excuse of the block under way
	peak   time.Duration // the longest one of the blocks that have run lately
	until  time.Time     // when the peak lapses
}

// Expects notes the gas that a leader states of the block under way. That counts only until the next call.
func (l *Load) Expects(gas uint64, blockTime time.Duration) {
	seconds := min(float64(gas)/leastGasRate, mostExcused*blockTime.Seconds())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newest = time.Duration(seconds * float64(time.Second))
}

// Carries notes gas that the chain's client has run.
func (l *Load) Carries(gas uint64, blockTime time.Duration, now time.Time) {
	l.Expects(gas, blockTime)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.newest >= l.peak || now.After(l.until) {
		l.peak = l.newest
		l.until = now.Add(excuseLasts * blockTime)
	}
}

// Excuse is how late the chain may be, before the waits for its client count against it.
func (l *Load) Excuse(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.After(l.until) {
		return l.newest
	}
	return max(l.newest, l.peak)
}
