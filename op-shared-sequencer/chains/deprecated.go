package chains

import "time"

// probationDelay is how long a chain rests that made a slot fail.
const probationDelay = time.Second

// Failed notes that a slot failed because of the chain.
//
// Deprecated: the sequencer has no probation any more.
func (c *Chain) Failed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures++
	c.retryAfter = c.env.Clock.Now().Add(probationDelay)
}

// Isolate puts the chain on probation at once, and has no other chain wait for it.
//
// Deprecated: the sequencer has no probation any more.
func (c *Chain) Isolate() {
	c.LeftOut.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures = max(c.failures, 2)
}

// maxBackoff is the longest time between two attempts at a chain on probation. Each costs the other chains a round.
const maxBackoff = 16 * time.Second

// NextBackoff is the pause after another attempt that operators did not agree on. last is the one before, or 0.
//
// Deprecated: the sequencer has no probation any more.
func NextBackoff(last time.Duration) time.Duration {
	return min(max(2*last, probationDelay), maxBackoff)
}

// Postpone has a chain on probation rest, twice as long as the last time, and returns for how long.
//
// Deprecated: the sequencer has no probation any more.
func (c *Chain) Postpone() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.backoff = NextBackoff(c.backoff)
	c.retryAfter = c.env.Clock.Now().Add(c.backoff)
	return c.backoff
}

// OnProbation says whether the last slots the chain was in failed because of it; one
// failure is tried again as it was. It then has to make a block alone before it takes
// part again: the others must not fail with it.
//
// Deprecated: the sequencer has no probation any more.
func (c *Chain) OnProbation() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failures > 1
}

// Resting says whether the chain made a slot fail a moment ago, and is not tried yet.
//
// Deprecated: the sequencer has no probation any more.
func (c *Chain) Resting() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.env.Clock.Now().Before(c.retryAfter)
}
