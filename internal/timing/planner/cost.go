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

// The weights of the newest slot in the averages. A higher cost is believed sooner: a block that is too large makes the
// next ones late.
const (
	dearer  = 0.8
	cheaper = 0.5
)

func (c *cost) observe(fills, took time.Duration) {
	if fills < Noticeable {
		c.fixed = (c.fixed + took) / 2
		c.extra -= c.extra / 16 // an old stall must not limit a much later burst
		return
	}
	c.fixed = min(c.fixed, took)
	extra := took - c.fixed
	weight := c.weight(fills, extra)
	c.extra += time.Duration(weight * float64(extra-c.extra))
	c.fills += time.Duration(weight * float64(fills-c.fills))
}

// weight says how much a slot counts in the averages.
func (c *cost) weight(fills, extra time.Duration) float64 {
	size, usual := fills+extra, c.fills+c.extra
	switch {
	case c.fixed+extra > c.of(fills):
		return dearer
	case size < usual: // its fills have spent much of their time before the first transaction, so it only seems cheaper
		return cheaper * float64(size) / float64(usual)
	}
	return cheaper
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
