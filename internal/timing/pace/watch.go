package pace

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/slowness"
)

// Watched is how a chain is doing at one moment.
type Watched struct {
	slowness.Sample
	Member bool
	// Overdue is when its next block is late. It is zero if the chain does not run here.
	Overdue time.Time
}

// Verdict is what follows from a sample for a chain.
type Verdict struct {
	Ping  bool // its client is to be asked something trivial
	Aside bool
	Hold  time.Duration // for which it has to keep time, if it is set aside
}

// Watch gives the judge of slowness its samples, and says when the next one is needed. Chains are known by their place.
type Watch struct {
	judge   *slowness.Judge
	sampled time.Time
	pinged  time.Time
	quiet   time.Duration // after the last sample, in which no chain could be late
}

// NewWatch makes the watch of some chains, of which none is set aside.
func NewWatch(chains int, now time.Time) *Watch {
	return &Watch{judge: slowness.New(chains), sampled: now, pinged: now}
}

// Sample takes in all chains.
func (w *Watch) Sample(now time.Time, chains []Watched) []Verdict {
	samples := make([]slowness.Sample, len(chains))
	for i, c := range chains {
		samples[i] = c.Sample
	}
	w.judge.Pass(w.quiet)
	w.judge.Observe(max(0, now.Sub(w.sampled)-w.quiet), samples)
	w.sampled = now
	w.quiet = limits.LongestQuiet

	mayPing := now.Sub(w.pinged) >= limits.PingEvery
	verdicts := make([]Verdict, len(chains))
	for i, c := range chains {
		v := Verdict{Ping: mayPing && c.Member && w.judge.Counts(i, samples), Aside: w.judge.Aside(i), Hold: w.judge.Hold(i)}
		if v.Ping {
			w.pinged = now
		}
		switch {
		case v.Aside:
			w.quiet = 0
		case !c.Overdue.IsZero():
			w.quiet = min(w.quiet, max(0, c.Overdue.Sub(now)))
		}
		verdicts[i] = v
	}
	return verdicts
}

// Next is when the next sample is due.
func (w *Watch) Next() time.Time { return w.sampled.Add(w.quiet + limits.SampleEvery) }
