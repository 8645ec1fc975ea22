package planner

import (
	"time"
)

// The weights of the newest slot in the averages.
const (
	sameLoad    = 0.2
	changedLoad = 0.7
)

// tolerance is the factor by which a slot may miss its estimate, and still count as usual.
const tolerance = 1.3

// trend says how the newest slot has missed its estimate. One miss is taken for noise, such as a client's write to disk. A
// second one in the same direction means that the load has changed.
type trend int

const (
	asUsual trend = iota
	slower
	faster
)

// weigh notes a slot, and returns its weight.
func (t *trend) weigh(estimate, took time.Duration) float64 {
	before := *t
	switch {
	case float64(took) > tolerance*float64(estimate):
		*t = slower
	case float64(estimate) > tolerance*float64(took):
		*t = faster
	default:
		*t = asUsual
	}
	if *t != asUsual && *t == before {
		return changedLoad
	}
	return sameLoad
}
