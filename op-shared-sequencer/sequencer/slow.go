package sequencer

import (
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/slowness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	// lateBy is how long after its timestamp a block is overdue.
	lateBy = 250 * time.Millisecond
	// pingEvery is how often clients are asked while blocks are overdue. A voter, or a leader whose turns run out, makes too
	// few calls to tell.
	pingEvery = 200 * time.Millisecond
)

// waitingPool is a bundle pool that tells senders why their bundles wait; *bundlepool.Pool is one.
type waitingPool interface {
	SetWaiting(chain sequence.ChainID, why string)
}

// watchPace sets slow chains aside and brings them back, until the process ends. It goes only by what this operator has
// measured of its own clients, so no leader can make it set a chain aside.
func (s *Sequencer) watchPace() {
	all := s.attendance.chains
	judge := slowness.New(len(all))
	samples := make([]slowness.Sample, len(all))
	last := s.clock.Now()
	pinged := last
	for s.clock.SleepCtx(s.rootCtx, slowness.Tick) == nil {
		now := s.clock.Now()
		for i, c := range all {
			samples[i] = sample(c, now)
		}
		judge.Observe(now.Sub(last), samples)
		last = now
		ping := now.Sub(pinged) >= pingEvery
		if ping {
			pinged = now
		}
		for i, c := range all {
			if ping && c.Member.Load() && judge.Counts(i, samples) {
				c.Ping()
			}
			if judge.Aside(i) != c.Aside() {
				s.setAside(c, judge.Aside(i), judge.Hold(i))
			}
			s.reportSlow(c)
		}
	}
}

func sample(c *chains.Chain, now time.Time) slowness.Sample {
	at, why := c.Readiness(nil)
	due := time.Unix(int64(at.Next()), 0).Add(lateBy)
	return slowness.Sample{
		Working: why.Buildable() || why.Cause == chains.CatchingUp,
		Late:    at.Driver != nil && now.After(due),
		Waiting: c.Waited() > slowness.Allowance,
	}
}

func (s *Sequencer) setAside(c *chains.Chain, aside bool, hold time.Duration) {
	c.SetAside(aside)
	why := ""
	if aside {
		why = fmt.Sprintf("it waits for chain %s, which is set aside until its execution client keeps time", c.ID)
		s.log.Warn("Chain is set aside: its execution client is too slow for the others to wait for", "chain", c.ID, "returnsAfter", hold)
		s.metrics.ChainLeftOut(c.ID, string(chains.Slow))
		s.beside.add(c)
	} else {
		s.log.Info("Chain builds with the others again", "chain", c.ID)
		s.beside.remove(c)
	}
	if pool, ok := s.bundles.(waitingPool); ok {
		pool.SetWaiting(c.ID, why)
	}
}

// reportSlow names a chain that is set aside, unless its client has failed altogether.
func (s *Sequencer) reportSlow(c *chains.Chain) {
	text := ""
	if c.Aside() && c.EngineReason().Ready() {
		text = fmt.Sprintf("The execution client of chain %s is slow, so the other chains do not wait for it, and bundles that need it wait. "+
			"Check that client's CPU, disk and RPC load. The chain returns by itself once it keeps time.", c.ID)
	}
	s.troubles.Report(trouble.SlowChain, "chain "+c.ID.String(), text)
}
