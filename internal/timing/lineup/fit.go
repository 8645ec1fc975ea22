package lineup

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A reading says whether a row contains a chain. There are four:
//
//	           an unlisted chain counts   a strike in effect removes it
//	listed     never                      no
//	forLeader  during the grace           yes
//	forVoter   never                      yes
//	forTry     if the list is old         no
type reading func(r *row, c *chain) bool

func listed(r *row, c *chain) bool {
	if r.Self {
		return c.Ready
	}
	return r.lists(c.ID)
}

func (t *Table) struck(r *row, c *chain) bool {
	return t.inEffect(c.failure.loss) || t.inEffect(r.strikes[c.ID].loss)
}

func (t *Table) forLeader(r *row, c *chain) bool {
	unlisted := r.unlisted[c.ID]
	if r.Self {
		unlisted = c.absence.loss
	}
	givenUp := unlisted.exists() && (c.Off || t.inEffect(unlisted))
	return !givenUp && !t.struck(r, c)
}

// forVoter leaves the grace to the leader, who has heard the lists at another time.
func (t *Table) forVoter(r *row, c *chain) bool { return listed(r, c) && !t.struck(r, c) }

// forTry ignores old lists. They travel only with commits, so in a stall they say nothing.
func (t *Table) forTry(r *row, c *chain) bool {
	age := t.now.Sub(r.listedAt)
	current := r.Self || slices.ContainsFunc(t.chains, func(other *chain) bool { return age <= other.longestGap() })
	return listed(r, c) || !current
}

// fits says whether the rows of a quorum contain a whole group.
func (t *Table) fits(has reading, group ...*chain) bool {
	var sum int64
	for _, r := range t.rows {
		counts := len(group) == 1 || !t.holds(r.asVoter.suspect)
		if counts && !slices.ContainsFunc(group, func(c *chain) bool { return !has(r, c) }) {
			sum += r.Power
		}
	}
	return t.isQuorum(sum)
}

// Together says whether chains fit into one slot.
func (t *Table) Together(chains []sequence.ChainID) bool {
	return t.fits(t.forLeader, t.group(chains)...)
}

// canLead says whether this operator can build a chain as the others do.
func (t *Table) canLead(c *chain) bool {
	return c.Ready && !slices.ContainsFunc(t.rows, func(r *row) bool { return r.Self && t.struck(r, c) })
}

// awaitedHere says whether this operator still waits for a chain to become ready here.
func (t *Table) awaitedHere(c *chain) bool { return !c.Ready && !t.inEffect(c.absence.loss) }

// alive says whether a chain is expected to go on. Otherwise it is left out.
func (t *Table) alive(c *chain) bool {
	switch {
	case !t.fits(t.forLeader, c):
		return false
	case t.canLead(c), t.awaitedHere(c):
		return true
	}
	// This operator cannot test the others' lists by proposing the chain, so it believes them only while they build it.
	return (c.Ready || c.absence.builtByOthers) && !t.overdue(c)
}

// overdue says whether the grace has passed since a chain's last block, and it should have had another.
func (t *Table) overdue(c *chain) bool { return t.now.Sub(c.lastBuilt) >= max(t.grace, c.longestGap()) }

// Stalled says whether nothing was agreed for the grace, and for longer than one leader can wait. Voters are lenient then.
func (t *Table) Stalled() bool {
	idle := t.now.Sub(t.lastCommit)
	return idle >= t.grace && slices.ContainsFunc(t.chains, func(c *chain) bool { return idle >= c.pace().Stall() })
}

func (t *Table) lateBeside(c, other *chain) bool {
	return c.next()+limits.LateAfter <= other.Head && !t.ahead(other)
}

// schedule sorts the chains that are alive. upcoming are the punctual ones whose next block is oldest; they need not fit together.
func (t *Table) schedule() (upcoming, late []*chain) {
	alive := t.where(t.alive)
	if t.onlyAhead(alive) && !t.onlyAhead(t.chains) { // the set must be awake when the others return
		return nil, nil
	}
	for _, c := range alive {
		switch {
		case slices.ContainsFunc(alive, func(other *chain) bool { return t.lateBeside(c, other) }):
			late = append(late, c)
		case len(upcoming) == 0 || c.next() < upcoming[0].next():
			upcoming = []*chain{c}
		case c.next() == upcoming[0].next():
			upcoming = append(upcoming, c)
		}
	}
	return upcoming, late
}

// fillTime is from when a chain's next block needs the operators.
func (t *Table) fillTime(c *chain) time.Time { return timeOf(c.next()).Add(-t.fill) }

// slotIsDue says whether the punctual chains' next slot needs the operators.
func (t *Table) slotIsDue(upcoming []*chain) bool {
	return len(upcoming) > 0 && !t.now.Before(t.fillTime(upcoming[0]))
}

// hasSpareTime says whether a turn for another chain delays none. While no chain is ready, the set has no use for its time.
func (t *Table) hasSpareTime(upcoming []*chain) bool { return !t.slotIsDue(upcoming) || !t.anyWaits() }

// hasTimeForOffer is hasSpareTime, but that ends with the fill of the next slot's first subblock. Unlike a late chain, one that is
// set aside would take the time of the others' early subblocks for as long as it is slow.
func (t *Table) hasTimeForOffer(upcoming []*chain) bool {
	if len(upcoming) == 0 || !t.anyWaits() {
		return true
	}
	interval := choice(upcoming, nil).Interval
	earlySubblocks := interval - interval/time.Duration(t.subblocks)
	return t.now.Before(t.fillTime(upcoming[0]).Add(-earlySubblocks))
}
