package attendance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Status says how each chain is doing, ascending by chain. It waits for no client.
func (a *Attendance) Status() (out []chains.Status) {
	defer a.look()()
	for _, c := range a.chains {
		status, standing := c.Status(a.reason(c)), a.table.Standing(c.ID)
		status.LeftOut = status.LeftOut && standing.LeftOut
		if who := a.table.Lacking(c.ID, string(status.Reason.Cause)); who != "" && standing.Behind {
			status.Lacking = fmt.Sprintf("chain %s is behind: %s", c.ID, who)
		}
		out = append(out, status)
	}
	return out
}

// reason is why a chain is not built on. That its last block is being delivered is none, as long as the others wait for it.
// The caller has called look, as for the next ones.
func (a *Attendance) reason(c *chains.Chain) chains.Reason {
	switch why, standing := a.seen.why[c.ID], a.table.Standing(c.ID); {
	case why == chains.Reason{Cause: chains.CatchingUp} && c.LeasedFor() < slots.PatienceWith(c, a.cfg.Clock.Now()):
	case !why.Ready():
		return why
	case standing.Few:
		return chains.Reason{Cause: chains.FewOperators}
	case standing.Bare:
		return chains.Reason{Cause: chains.FailedSlots}
	}
	return chains.Reason{}
}

// reportLeftOut logs and counts what has changed, and returns why chains are not built on.
func (a *Attendance) reportLeftOut() string {
	var reasons []string
	for _, c := range a.chains {
		why := a.reason(c)
		if !why.Ready() && why.Cause != chains.NotMember {
			reasons = append(reasons, fmt.Sprintf("%s: %s", c.ID, why))
		}
		standing := a.table.Standing(c.ID)
		if !standing.LeftOut {
			c.LeftOut.Store(false)
			continue
		}
		untried := why.Cause == chains.FailedSlots && !standing.Resting // one late round can cause that
		if why.Ready() || untried {
			continue
		}
		alreadyReported := c.LeftOut.Swap(true)
		pausedOnPurpose := why.Cause == chains.SwitchedOff || why.Cause == chains.SafeLag
		if alreadyReported || pausedOnPurpose {
			continue
		}
		a.cfg.Metrics.ChainLeftOut(c.ID, string(why.Cause))
		if who := a.table.Lacking(c.ID, ""); why.Cause == chains.FailedSlots && who != "" {
			a.cfg.Log.Warn("Operators do not agree on a chain, the others go on: compare its settings and recover mode at all operators", "chain", c.ID, "operators", who)
		} else {
			a.cfg.Log.Warn("Going on without a chain that is not ready; it catches up when it is", "chain", c.ID, "why", why, "operators", who)
		}
	}
	was := a.notReady
	a.notReady = strings.Join(reasons, "; ")
	switch a.notReady {
	case was:
	case "":
		a.cfg.Log.Info("All chains are ready")
	default:
		a.cfg.Log.Info("Chains are not ready", "why", a.notReady)
	}
	return a.notReady
}

// reportApart warns once of a chain that goes on, and that an agreed slot omits.
func (a *Attendance) reportApart(sub *sequence.Subblock) {
	omitted := func(c *chains.Chain) bool {
		return c.Member.Load() && sub.Result(c.ID).Chain != c.ID && !a.table.Standing(c.ID).LeftOut
	}
	whole := !slices.ContainsFunc(a.chains, omitted)
	for _, p := range a.seen.ready {
		if whole {
			p.Apart.Store(false)
		} else if p.Next() == sub.Slot && omitted(p.Chain) && !p.Apart.Swap(true) {
			a.cfg.Log.Warn("Chain is built apart from others: bundles over them wait until a quorum can build them together",
				"chain", p.ID, "operators", a.table.Lacking(p.ID, ""))
		}
	}
}
