package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
)

// SafeLag is the --max-safe-lag with which a run asks for the status.
const SafeLag = 40 * time.Second

// symptom is what status has to say of a fault.
type symptom struct {
	within   time.Duration // of the fault, for a node that answers all the while
	troubles []string      // kinds, of which one is enough
	words    string        // or a problem with these
	// hiddenBy are other faults during which a node cannot see this one.
	hiddenBy func(schedule.Fault) bool
}

// expected is the symptom of a fault at a node. It has no time if the node need not say anything: a process that does not
// answer speaks for itself, a reorg is over at once, and slow answers may do no harm.
func expected(f schedule.Fault, node, operators int) symptom {
	chain := fmt.Sprint("chain ", f.ChainAt(node))
	ofL1 := func(g schedule.Fault) bool { return g.Kind.OfL1() || g.Kind == schedule.Clock }
	ofNodes := func(g schedule.Fault) bool {
		return !g.Kind.OfL1() && !g.Kind.OfBeacon() && g.Program != schedule.Batcher
	}
	away := f.Kind == schedule.CutEngine || f.Program != "" && f.Kind != schedule.Slow && f.Kind != schedule.Flood
	if !f.Hits(node) {
		if f.Nodes[0] < operators && (f.Kind == schedule.Partition || away && f.Program == schedule.Node) {
			return symptom{within: 20 * time.Second, words: fmt.Sprint("op", f.Nodes[0])}
		}
		return symptom{}
	}
	switch {
	case f.Kind == schedule.RareBatches: // the manual allows them
		return symptom{}
	case away && f.Program == schedule.Batcher:
		return symptom{within: SafeLag, words: chain + ": its cross-safe head"}
	case away && f.Program != schedule.Node:
		return symptom{within: 15 * time.Second, words: chain}
	case f.Kind == schedule.SlowChain:
		return symptom{within: 30 * time.Second, troubles: []string{"slow_chain"}, hiddenBy: ofNodes}
	case f.Kind == schedule.PostAhead:
		return symptom{within: 40 * time.Second, troubles: []string{"chain_ahead"}, hiddenBy: func(g schedule.Fault) bool { return g.Kind != schedule.HangUp }}
	case f.Kind == schedule.Partition:
		return symptom{within: 20 * time.Second, words: "is missing"}
	case f.Kind == schedule.L1Fail:
		return symptom{within: 25 * time.Second, troubles: []string{"l1"}}
	case f.Kind == schedule.L1Stall:
		return symptom{within: 90 * time.Second, troubles: []string{"l1"}}
	case f.Kind.OfBeacon(): // only the next blob shows it
		return symptom{within: 55 * time.Second, troubles: []string{"beacon", "derivation"}, hiddenBy: func(g schedule.Fault) bool {
			return ofL1(g) || ofNodes(g) || g.Program == schedule.Batcher
		}}
	case f.Kind == schedule.Clock:
		return symptom{within: 8 * time.Second, troubles: []string{"clock"}, hiddenBy: func(g schedule.Fault) bool { return g.Program == schedule.Node }}
	case f.Kind == schedule.DiskFull: // an engine that cannot write ends, and no slot is then written
		return symptom{within: 12 * time.Second, troubles: []string{"disk"}, words: "is not sequenced", hiddenBy: ofNodes}
	}
	return symptom{}
}

func (s symptom) shownBy(st Status) bool {
	return slices.ContainsFunc(st.Troubles, func(t Trouble) bool { return slices.Contains(s.troubles, t.Kind) }) ||
		s.words != "" && slices.ContainsFunc(st.Problems, func(p string) bool { return strings.Contains(p, s.words) })
}

// Naming is whether status named a fault.
type Naming string

const (
	Named    Naming = "named"
	NotNamed Naming = "NOT NAMED"
	NotDue   Naming = "not due" // the fault has no symptom, or no node saw it for long enough
)

// Naming judges one of the record's faults. If it was not named, it also returns a status that lacked it.
func (r *Record) Naming(i int) (Naming, Status) {
	f := r.Faults[i]
	result := NotDue
	for node := range r.Schedule.Operators + r.Schedule.Followers {
		s := expected(f.Fault, node, r.Schedule.Operators)
		var since time.Time // from when the node could see the fault without a break
		var overdue *Status
		named := false
		for _, st := range r.Statuses {
			if s.within == 0 || st.Node != node || st.At.Before(f.Began) || st.At.After(f.Ended) {
				continue
			}
			named = named || s.shownBy(st)
			switch {
			case st.Silent || r.overloaded(st.At) || r.hidden(i, s, st.At):
				since = time.Time{}
			case since.IsZero():
				since = st.At
			case st.At.Sub(since) >= r.Schedule.Paced(s.within):
				overdue = &st
			}
		}
		if named {
			result = Named
		} else if overdue != nil {
			return NotNamed, *overdue
		}
	}
	return result, Status{}
}

func (r *Record) hidden(i int, s symptom, at time.Time) bool {
	for k, g := range r.Faults {
		if k != i && s.hiddenBy != nil && s.hiddenBy(g.Fault) && at.After(g.Began) && at.Before(g.Ended.Add(r.Schedule.Paced(Punctual))) {
			return true
		}
	}
	return false
}

func (r *Record) unnamed() (v violations) {
	for i, f := range r.Faults {
		if naming, st := r.Naming(i); naming == NotNamed {
			v.add(Unnamed, "%v: at %s, the problems in node %d's status were %q", f.Fault, r.clock(st.At), st.Node, st.Problems)
		}
	}
	return v
}
