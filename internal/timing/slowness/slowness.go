// Package slowness decides which chains are too slow for the others to wait for, and when they return. It does no I/O and
// reads no clock.
package slowness

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

// Sample is how a chain is doing at one moment.
type Sample struct {
	// Working: the chain would make blocks, if its client answered.
	Working bool
	// Late: its next block is overdue.
	Late bool
	// Waiting: a call to its client has taken longer than limits.Allowance, and is not answered.
	Waiting bool
	// Tried: its slots have failed, so leaders only try it in the time that the others leave. A slow client then makes no other
	// chain late, but finishes no block either.
	Tried bool
}

type record struct {
	delay time.Duration // that the chain has cost recently
	aside bool
	calm  time.Duration // for which it has kept time
	hold  time.Duration // how long it has to
}

// Judge keeps the record of each chain. Chains are known by their place in the samples.
type Judge struct{ chains []record }

// New makes a judge of n chains, of which none is set aside.
func New(n int) *Judge { return &Judge{chains: make([]record, n)} }

// Aside says whether a chain is set aside.
func (j *Judge) Aside(chain int) bool { return j.chains[chain].aside }

// Hold is how long a chain that is set aside has to keep time.
func (j *Judge) Hold(chain int) time.Duration { return j.chains[chain].hold }

// Counts says whether waiting for a chain's client counts against it now. While all blocks are on time, a client may
// take as long as it likes: full blocks and long bundles are no fault.
func (j *Judge) Counts(chain int, samples []Sample) bool {
	apart := func(i int) bool { return j.chains[i].aside || samples[i].Tried }
	others := false
	for i, s := range samples {
		sharesSlots := i != chain && !apart(chain) && !apart(i)
		if !sharesSlots || !s.Working {
			continue
		}
		if s.Late {
			return true
		}
		others = true
	}
	return !others && samples[chain].Late
}

// Pass lets time go by in which no chain was late.
func (j *Judge) Pass(elapsed time.Duration) {
	for i := range j.chains {
		r := &j.chains[i]
		r.delay = max(r.delay-elapsed/limits.Forgiven, 0)
		r.calm += elapsed
	}
}

// Observe takes a sample of all chains, some time after the last.
func (j *Judge) Observe(elapsed time.Duration, samples []Sample) {
	elapsed = min(elapsed, 2*limits.SampleEvery)
	j.Pass(elapsed)
	for i, s := range samples {
		r := &j.chains[i]
		if !s.Waiting || !j.Counts(i, samples) {
			continue
		}
		r.delay = min(r.delay+elapsed, 2*limits.DelayBudget)
		if r.aside && r.delay > limits.CalmBelow {
			r.calm = 0
		}
	}
	var joint []time.Duration // the delays of the chains that build together
	for i, r := range j.chains {
		if samples[i].Working && !r.aside {
			joint = append(joint, r.delay)
		}
	}
	for i := range j.chains {
		j.chains[i].decide(joint)
	}
}

// decide compares a chain with those that build together. If all of them are slow too, the operator is.
func (r *record) decide(joint []time.Duration) {
	switch {
	case r.aside && r.calm >= r.hold:
		*r = record{hold: r.hold}
	case r.aside && len(joint) > 0 && slices.Min(joint) > limits.DelayBudget:
		r.aside = false
		r.calm = 0
	case !r.aside && r.isOutlier(joint):
		if r.calm > limits.RelapseWithin {
			r.hold = 0
		}
		r.aside = true
		r.calm = 0
		r.hold = min(max(2*r.hold, limits.FirstHold), limits.MaxHold)
	}
}

// isOutlier says whether a chain is over the budget, and far slower than the fastest of those that build together.
func (r *record) isOutlier(joint []time.Duration) bool {
	return r.delay > limits.DelayBudget && len(joint) > 0 && slices.Min(joint) < r.delay/limits.OutlierFactor
}
