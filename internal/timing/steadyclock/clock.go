// Package steadyclock has a clock that does not follow every step of the wall clock. Blocks cannot be taken back, so a
// sequencer that believes a wrong time for seconds halts until that time has come.
//
// When the wall clock steps, the clock goes on with the monotonic clock, and waits for L1's next block. It follows
// the step if that block's time confirms it, or if L1 says nothing for a minute. L1 only chooses between the two
// times: it never sets the clock.
package steadyclock

import (
	"sync"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

const (
	// maxSlew is the largest step that is followed at once.
	maxSlew = time.Second
	// patience is how long a step waits for a word of L1.
	patience = time.Minute
	// A new block of L1 is seen at most this long before and after its timestamp.
	maxEarly = 2 * time.Second
	maxLate  = 30 * time.Second
)

// Clock is safe for concurrent use. Its timers are the system's, and its times have the system's monotonic readings, so a
// step that it follows changes no duration.
type Clock struct {
	clock.Clock
	read func() (now time.Time, monotonic time.Duration)

	mu sync.Mutex
	// epoch is the time at which the monotonic clock was zero, by this clock.
	epoch     time.Time
	confirmed bool  // L1 has agreed with the epoch
	step      *step // nil: the wall clock agrees with the epoch
	head      time.Time
	behind    bool // L1's newest block is from the future
}

// step is a wall clock that is not followed.
type step struct {
	epoch        time.Time     // by the wall clock
	since        time.Duration // monotonic
	contradicted bool
}

// New returns a clock that begins with the wall clock's time.
func New() *Clock {
	start, uptime := time.Now(), sinceBoot()
	return newClock(func() (time.Time, time.Duration) {
		now := time.Now()
		return now, uptime + now.Sub(start)
	})
}

func newClock(read func() (time.Time, time.Duration)) *Clock {
	now, monotonic := read()
	return &Clock{Clock: clock.SystemClock, read: read, epoch: now.Round(0).Add(-monotonic)}
}

// Now implements clock.Clock.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now()
}

// Since implements clock.Clock.
func (c *Clock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

func (c *Clock) now() time.Time {
	now, monotonic := c.read()
	epoch := now.Round(0).Add(-monotonic)
	switch s := c.step; {
	case epoch.Sub(c.epoch).Abs() <= maxSlew:
		c.epoch = epoch
		c.step = nil
	case s == nil || epoch.Sub(s.epoch).Abs() > maxSlew:
		c.step = &step{epoch: epoch, since: monotonic}
	case !s.contradicted && monotonic-s.since >= patience:
		c.follow()
	}
	return shiftWall(now, c.epoch.Sub(epoch))
}

func (c *Clock) follow() {
	c.epoch = c.step.epoch
	c.step = nil
	c.confirmed = false
}

// SawL1 takes the timestamp of L1's head. Call it every second: only a head that has just changed tells the time.
func (c *Clock) SawL1(head time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	age := c.now().Sub(head)
	if !head.Equal(c.head) {
		c.head = head
		c.judge(age)
	}
	c.behind = c.now().Sub(head) < -maxEarly
}

// judge decides on a step, given the age of a new head by this clock.
func (c *Clock) judge(age time.Duration) {
	own := misfit(age)
	if s := c.step; s != nil {
		wall := misfit(age + s.epoch.Sub(c.epoch))
		// An old head may come from an L1 node that lags, but a head from the future proves this clock wrong.
		if wall < own && (wall == 0 || age < 0) {
			c.follow()
			own = wall
		} else {
			s.contradicted = wall > 0
		}
	}
	c.confirmed = c.confirmed || own == 0
}

// misfit is how far an age is from those that new blocks have.
func misfit(age time.Duration) time.Duration { return max(0, age-maxLate, -maxEarly-age) }

// Status is what is wrong with the time.
type Status struct {
	// Step is how far the wall clock is ahead of the clock, negative if it is behind.
	Step time.Duration
	// BehindL1 says that L1's newest block is from the future.
	BehindL1 bool
}

// Status returns the zero value if nothing is wrong.
func (c *Clock) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now()
	s := Status{BehindL1: c.behind}
	if c.step != nil {
		s.Step = c.step.epoch.Sub(c.epoch)
	}
	return s
}
