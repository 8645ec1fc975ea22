package sim

import (
	"math/rand"
	"slices"
	"time"
)

// variety is how a seed's set differs from the usual one, which has even powers and the product's defaults. It has a generator
// of its own, so that a test can run a seed's plan without it.
type variety struct {
	rng                         *rand.Rand
	timings, powers, blockTimes bool
	// What lasting differences meet.
	liars, envelopes, slow bool
	// owner replaces the faults by those of owner.go.
	owner bool
	// batchEvery is the number of L1 blocks between two batches of a chain, 0 if each has one.
	batchEvery uint64
	// sets divides the chains into dependency sets.
	sets bool
	// money replaces the bundles by those of money.go.
	money bool
	// forecasts draws what leaders stream. nil: they stream nothing.
	forecasts *rand.Rand
}

func drawVariety(seed int64) variety {
	rng := rand.New(rand.NewSource(seed*0x9E3779B9 + 1))
	one := func(in int) bool { return rng.Intn(in) == 0 }
	v := variety{rng: rng, timings: one(4), powers: one(3), blockTimes: one(4), liars: one(2), envelopes: one(3), slow: one(3)}
	if batchers := rand.New(rand.NewSource(^seed)); batchers.Intn(3) == 0 {
		v.batchEvery = uint64(3 + batchers.Intn(10))
	}
	if streams := rand.New(rand.NewSource(seed*31 + 7)); streams.Intn(2) == 0 {
		v.forecasts = streams
	}
	return v
}

func (v variety) millis(low, high int) time.Duration {
	return time.Duration(low+v.rng.Intn(high-low)) * time.Millisecond
}

func (v variety) apply(s *sim) {
	p := &s.plan
	s.batchEvery = v.batchEvery
	s.forecasts = v.forecasts
	if v.timings {
		s.count["runs with other timings"]++
		s.core.Grace, s.core.Patience = v.millis(500, 7000), v.millis(0, 200)
		s.core.FillLead, s.core.SealLead = v.millis(200, 400), v.millis(50, 150)
	}
	p.uneven = v.powers && p.lane.change == 0
	if p.uneven { // a change could give the liars a third
		s.count["runs with uneven powers"]++
	}
	if v.blockTimes {
		s.count["runs with other block times"]++
		for i := range p.blockTimes {
			p.blockTimes[i] = 1 + uint64(v.rng.Intn(int(min(4, p.l1Interval))))
		}
		// A driver takes two block times to notice a reorg that derivation has missed, and then rests for one.
		p.calm += 3 * time.Duration(max(2, slices.Max(p.blockTimes))-2) * time.Second
	}
}

func (v variety) power(p *plan) uint64 {
	if !p.uneven {
		return founderPower
	}
	return founderPower * uint64(1+v.rng.Intn(3))
}
