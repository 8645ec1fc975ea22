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

// miss says how a slot has missed its estimate.
type miss int

const (
	asUsual miss = iota
	slower
	faster
)

func missOf(estimate, took time.Duration) miss {
	switch {
	case float64(took) > tolerance*float64(estimate):
		return slower
	case float64(estimate) > tolerance*float64(took):
		return faster
	default:
		return asUsual
	}
}

// trend tells noise from a change of the load. One miss is taken for noise, such as a client's write to disk. A second one in
// the same direction means a change. A slowdown often passes, as when a client collects garbage, so one faster slot ends it.
type trend struct {
	last   miss
	slowed bool // the last change was a slowdown
}

// weigh notes a slot, and returns its weight.
func (t *trend) weigh(estimate, took time.Duration) float64 {
	newest := missOf(estimate, took)
	repeated := newest != asUsual && newest == t.last
	recovered := newest == faster && t.slowed
	t.last = newest
	if !repeated && !recovered {
		return sameLoad
	}
	t.slowed = newest == slower
	return changedLoad
}
