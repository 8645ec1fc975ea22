package attendance

import (
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Judge samples the chains, sets slow ones aside and brings them back. It returns those that have changed, and when to call it
// again. Calls must not overlap.
//
// It goes by pings, and by a slot's calls only if the set is further behind than one turn can leave it. So no single leader
// can make it set a chain aside.
func (a *Attendance) Judge() (changed []*chains.Chain, next time.Time) {
	now := a.cfg.Clock.Now()
	for i, verdict := range a.watch.Sample(now, a.sample(now)) {
		c := a.chains[i]
		if verdict.Ping {
			c.Ping()
		}
		if verdict.Aside != c.Aside() {
			a.setAside(c, verdict)
			changed = append(changed, c)
		}
		a.reportSlow(c)
	}
	return changed, a.watch.Next()
}

// sample looks at the chains. Readiness reads the deny lists, so it asks for that only while something is amiss.
func (a *Attendance) sample(now time.Time) []pace.Watched {
	all := make([]pace.Watched, len(a.chains))
	amiss := false
	for i, c := range a.chains {
		w := &all[i]
		w.Member = c.Member.Load()
		w.Waiting = c.Waited() > limits.Allowance
		if d := c.Driver(); d != nil && w.Member {
			w.Overdue = time.Unix(int64(d.Head().Time+c.Rollup.BlockTime), 0).Add(limits.OverdueAfter)
			w.Working = true
			w.Late = now.After(w.Overdue)
		}
		amiss = amiss || w.Late || c.Aside()
	}
	if !amiss {
		return all
	}
	for i, c := range a.chains {
		_, why := c.Readiness(nil)
		all[i].Working = why.Buildable() || why.Cause == chains.CatchingUp
		all[i].Tried = all[i].Working && a.Bare(c.ID)
	}
	return all
}

func (a *Attendance) setAside(c *chains.Chain, v pace.Verdict) {
	c.SetAside(v.Aside)
	if !v.Aside {
		a.cfg.Log.Info("Chain builds with the others again", "chain", c.ID)
		return
	}
	a.cfg.Log.Warn("Chain is set aside: its execution client is too slow for the others to wait for", "chain", c.ID, "returnsAfter", v.Hold)
	a.cfg.Metrics.ChainLeftOut(c.ID, string(chains.Slow))
}

// reportSlow names a chain that is set aside, unless its client has failed altogether.
func (a *Attendance) reportSlow(c *chains.Chain) {
	text := ""
	if c.Aside() && c.EngineReason().Ready() {
		text = fmt.Sprintf("the execution client of chain %s is slow, so the other chains do not wait for it, and bundles that need it wait. "+
			"Check that client's CPU, disk and RPC load. The chain returns by itself once it keeps up", c.ID)
	}
	a.cfg.Troubles.Report(trouble.SlowChain, c.ID.String(), text)
}
