package planner

import (
	"time"
)

// cost estimates how long a part of a slot takes, as a straight line over the time of the slot's fills.
type cost struct {
	// fixed is what the part takes in an empty slot.
	fixed time.Duration
	// extra is what it has taken beyond that, for so much time of fills. Both are sums over recent slots, so a large slot
	// counts for more than a small one.
	extra, fills time.Duration
}

// fading: each slot divides the weight of the earlier ones by this.
const fading = 3

func (c *cost) observe(fills, took time.Duration) {
	if fills < Noticeable {
		c.fixed = (c.fixed + took) / 2
		c.extra -= c.extra / 16 // an old stall must not limit a much later burst
		return
	}
	c.fixed = min(c.fixed, took)
	c.extra = c.extra/fading + took - c.fixed
	c.fills = c.fills/fading + fills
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
