package slowness

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

var (
	onTime  = Sample{Working: true}
	late    = Sample{Working: true, Late: true}
	waiting = Sample{Working: true, Late: true, Waiting: true}
	tried   = Sample{Working: true, Late: true, Waiting: true, Tried: true}
)

func run(j *Judge, d time.Duration, samples ...Sample) (aside []bool) {
	for range d / limits.SampleEvery {
		j.Observe(limits.SampleEvery, samples)
	}
	for i := range samples {
		aside = append(aside, j.Aside(i))
	}
	return aside
}

func TestWhoIsSetAside(t *testing.T) {
	for name, c := range map[string]struct {
		samples []Sample
		aside   []bool
	}{
		"one delays the others":    {[]Sample{waiting, late, late}, []bool{true, false, false}},
		"two do":                   {[]Sample{waiting, waiting, late}, []bool{true, true, false}},
		"all are slow":             {[]Sample{waiting, waiting, waiting}, []bool{false, false, false}},
		"it delays nobody":         {[]Sample{waiting, onTime, onTime}, []bool{false, false, false}},
		"its tries run out":        {[]Sample{tried, onTime, onTime}, []bool{true, false, false}},
		"all are tried":            {[]Sample{tried, tried, tried}, []bool{false, false, false}},
		"the others make no block": {[]Sample{waiting, {Late: true}, {Late: true}}, []bool{false, false, false}},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.aside, run(New(3), time.Minute, c.samples...)) })
	}
}

func TestBudget(t *testing.T) {
	j := New(2)
	j.Observe(time.Hour, []Sample{waiting, late})
	require.False(t, j.Aside(0), "a pause of this process is no chain's fault")
	require.Equal(t, []bool{false, false}, run(New(2), limits.DelayBudget, waiting, late))
	require.Equal(t, []bool{true, false}, run(j, limits.DelayBudget+2*limits.SampleEvery, waiting, late))
	require.Equal(t, []bool{false, false}, run(j, 2*limits.DelayBudget, waiting, waiting), "now all are slow")
}

func TestRelapses(t *testing.T) {
	j := New(2)
	relapse := func(hold time.Duration) {
		t.Helper()
		require.True(t, run(j, time.Second, waiting, late)[0])
		require.True(t, run(j, hold-limits.SampleEvery, onTime, onTime)[0])
		require.False(t, run(j, limits.SampleEvery, onTime, onTime)[0])
	}
	for hold := limits.FirstHold; hold <= limits.MaxHold; hold *= 2 {
		relapse(hold)
	}
	relapse(limits.MaxHold)
	run(j, limits.RelapseWithin, onTime, onTime)
	relapse(limits.FirstHold)
}

// Whatever the clients do, some chain is not set aside, and one whose client is quick never is.
func TestRandomClients(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		j := New(3)
		quick := seed%2 == 0
		for range 100 {
			samples := make([]Sample, 3)
			for i := range samples {
				samples[i] = Sample{Working: true, Late: rng.IntN(4) > 0, Waiting: rng.IntN(2) == 0 && (i > 0 || !quick), Tried: rng.IntN(4) == 0}
			}
			aside := run(j, time.Duration(rng.IntN(60))*limits.SampleEvery, samples...)
			require.Contains(t, aside, false, "seed %d", seed)
			require.False(t, quick && aside[0], "seed %d", seed)
		}
	}
}
