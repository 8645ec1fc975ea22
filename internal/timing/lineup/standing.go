package lineup

import (
	"fmt"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Standing is how a chain is doing in the set.
type Standing struct {
	LeftOut bool // the others go on without it
	Few     bool // no quorum lists it
	Behind  bool // its next block is over limits.LateAfter seconds overdue
	Resting bool // it has failed a moment ago
	// Bare says that its block takes no transactions from the pools: they may be why it fails, and do not expire meanwhile.
	Bare bool
}

// Standing is zero for a chain that is not in the set.
func (t *Table) Standing(id sequence.ChainID) Standing {
	c := t.chain(id)
	if c == nil {
		return Standing{}
	}
	out := !t.alive(c)
	return Standing{
		LeftOut: out,
		Few:     !t.fits(listed, c),
		Behind:  t.now.After(timeOf(c.next() + limits.LateAfter)),
		Resting: t.now.Before(c.tries.ownLost.Add(c.tries.rest)),
		Bare:    c.failure.count > 1 || out && c.Ready,
	}
}

// Lacking names the operators that cannot build a chain, and what each lacks. Votes carry no reasons, so only this operator's
// is known: own.
func (t *Table) Lacking(id sequence.ChainID, own string) string {
	c := t.chain(id)
	if c == nil || len(t.rows) == 1 {
		return ""
	}
	var out []string
	for _, r := range t.rows {
		switch {
		case r.Name == "":
		case r.Self && !c.Ready && own != "":
			out = append(out, fmt.Sprintf("%s (this operator) is not ready for it (%s)", r.Name, own))
		case r.Gone:
			out = append(out, r.Name+" is offline")
		case !r.Self && !listed(r, c):
			out = append(out, fmt.Sprintf("%s is not ready for chains %v", r.Name, ids(t.where(func(d *chain) bool { return !listed(r, d) }))))
		case t.inEffect(r.strikes[id].loss):
			out = append(out, r.Name+" lists it as ready but does not vote for its blocks")
		}
	}
	return strings.Join(out, "; ")
}
