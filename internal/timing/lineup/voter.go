package lineup

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Omitted returns a chain for whose absence this operator refuses a slot.
func (t *Table) Omitted(slot sequence.Slot, chains []sequence.ChainID) (sequence.ChainID, bool) {
	if t.lenient() {
		return 0, false
	}
	group := t.group(chains)
	for _, c := range t.chains {
		due := c.next() <= uint64(slot) && !t.overtaken(c)
		if due && t.couldJoin(group, c) {
			return c.ID, true
		}
	}
	return 0, false
}

// overtaken says that the set has gone past a chain's next block already, so that no leader has to include it.
func (t *Table) overtaken(c *chain) bool {
	if t.now.Before(timeOf(c.next())) { // else a leader could leave a chain behind by building another one early
		return false
	}
	return slices.ContainsFunc(t.chains, func(other *chain) bool {
		running := other.Ready || t.alive(other) // a dead chain keeps its head in a reorg
		return other.Head >= c.next() && running && !t.ahead(other)
	})
}

// couldJoin says that this operator would vote for a group with one more chain, and expects a quorum to.
func (t *Table) couldJoin(group []*chain, c *chain) bool {
	return !slices.Contains(group, c) && t.canLead(c) && t.fits(t.forVoter, append(group, c)...)
}

// lenient says whether this operator accepts any omission. Tables differ, because each operator has only its own strikes, so
// insisting on this one could halt the set. Two signs say that honest leaders may have another table: leaders with over a third
// of the power are divergent, or nothing at all is agreed on.
func (t *Table) lenient() bool {
	divergent := filter(t.rows, func(r *row) bool { return t.holds(r.asLeader.divergent) })
	return 3*power(divergent) > power(t.rows) || t.Stalled()
}
