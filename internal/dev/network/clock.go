package network

import (
	"fmt"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// maxTimestamp is the largest that JavaScript holds exactly.
const maxTimestamp uint64 = 1<<53 - 1

func checkTimestamp(t uint64) error {
	if t > maxTimestamp {
		return fmt.Errorf("the timestamp %d is too large: expected at most %d", t, maxTimestamp)
	}
	return nil
}

// Clock chooses the timestamps of blocks, in seconds. Each is later than its parent's.
type Clock struct {
	now  func() time.Time
	head func() uint64 // the timestamp of the newest blocks

	offset   int64  // from the machine's clock
	pinned   uint64 // the next timestamp, if a test has chosen it
	interval uint64 // between timestamps, in place of the passing time; 0: none
}

func (c *Clock) read() uint64 { return uint64(max(c.now().Unix()+c.offset, 0)) }

func (c *Clock) set(t uint64) { c.offset = int64(t) - c.now().Unix() }

// Next returns the timestamp of blocks that are mined now.
func (c *Clock) Next() uint64 {
	switch {
	case c.pinned != 0:
		return c.pinned
	case c.interval != 0:
		return c.head() + c.interval
	default:
		return max(c.read(), c.head()+1)
	}
}

// mined has time go on from a block. Many blocks in a second would otherwise use up the next jump.
func (c *Clock) mined(t uint64) {
	if c.pinned != 0 || t > c.read() {
		c.set(t)
	}
	c.pinned = 0
}

// Increase jumps ahead, and returns how far the clock then is from the machine's.
func (c *Clock) Increase(seconds uint64) (int64, error) {
	if seconds > maxTimestamp-min(c.read(), maxTimestamp) {
		return 0, fmt.Errorf("a jump of %d seconds is too long: timestamps end at %d", seconds, maxTimestamp)
	}
	c.offset += int64(seconds)
	return c.offset, nil
}

// Set moves the clock, and returns by how much it has gone ahead.
func (c *Clock) Set(t uint64) (uint64, error) {
	if t < c.head() {
		return 0, c.errPast(t)
	}
	if err := checkTimestamp(t); err != nil {
		return 0, err
	}
	before := c.read()
	c.set(t)
	c.pinned = 0
	return t - min(t, before), nil
}

// Pin chooses the timestamp of the next blocks.
func (c *Clock) Pin(t uint64) error {
	if t <= c.head() {
		return c.errPast(t)
	}
	if err := checkTimestamp(t); err != nil {
		return err
	}
	c.pinned = t
	return nil
}

func (c *Clock) errPast(t uint64) error {
	return fmt.Errorf("the timestamp %d is not after the previous block's, %d: to go back, revert to a snapshot", t, c.head())
}

// SetInterval has timestamps follow each other by so many seconds, or with 0 by the passing time. It returns the former interval.
func (c *Clock) SetInterval(seconds uint64) (former uint64, _ error) {
	if err := checkTimestamp(seconds); err != nil {
		return 0, err
	}
	former, c.interval = c.interval, seconds
	return former, nil
}

// stopped is the clock of the product's parts. On it no work takes time and no patience ends, so a busy machine fails no test.
type stopped struct{ clock.Clock }

var stoppedClock = stopped{clock.SystemClock}

// unhurried stands in for limits of time that cannot be switched off.
const unhurried = time.Hour

func (stopped) Now() time.Time { return time.Unix(1, 0) }

func (s stopped) Since(t time.Time) time.Duration { return s.Now().Sub(t) }

func (s stopped) AfterFunc(_ time.Duration, f func()) clock.Timer {
	return s.Clock.AfterFunc(unhurried, f)
}
