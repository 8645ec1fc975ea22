package planner

import (
	"time"
)

// cost estimates how long a part of a slot takes, as a straight line over the time of the slot's fills.
type cost struct {
	// fixed is what the part takes in an empty slot.
	fixed time.Duration
	// extra is what it has taken beyond that, for so much time of fills. Both are averages over recent slots.
	extra, fills time.Duration
}

// observe gives a slot some weight in the averages.
func (c *cost) observe(fills, took time.Duration, weight float64) {
	if fills < Noticeable {
		c.fixed = (c.fixed + took) / 2
		c.extra -= c.extra / 16 // an old stall must not limit a much later burst
		return
	}
	c.fixed = min(c.fixed, took)
	c.extra = blend(c.extra, took-c.fixed, weight)
	c.fills = blend(c.fills, fills, weight)
}

func blend[T time.Duration | uint64](average, newest T, weight float64) T {
	return T((1-weight)*float64(average) + weight*float64(newest))
}

// slope is the extra time for each second of fills, in seconds.
func (c *cost) slope() float64 {
	if c.fills == 0 {
		return 0
	}
	return float64(c.extra) / float64(c.fills)
}

func (c *cost) of(fills time.Duration) time.Duration {
	return c.fixed + time.Duration(c.slope()*float64(fills))
}
