package lineup

import (
	"cmp"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// lateBy is how many seconds a chain's next block is behind another's head when that one stops waiting for it.
	lateBy = 2
	// starvedAfter is how long a try waits for spare time before it takes a turn anyway.
	starvedAfter = 3 * time.Second
	// retryAfter is how often some leader spends spare time on a try: nothing else shows that operators agree again.
	retryAfter = 2500 * time.Millisecond
)

func (t *Table) lateBeside(c, other *chain) bool {
	return c.next()+lateBy <= other.Head && !t.ahead(other)
}

// A reading says whether a row contains a chain.
type reading func(r *row, c *chain) bool

func listed(r *row, c *chain) bool { return r.Self && c.Ready || !r.Self && r.lists(c.ID) }

func (t *Table) struck(r *row, c *chain) bool {
	return t.inEffect(c.failed) || t.inEffect(r.struck[c.ID].from)
}

// awaited is the leader's reading: a chain stays in a row until its grace is over.
func (t *Table) awaited(r *row, c *chain) bool {
	dropped := r.dropped[c.ID]
	if r.Self {
		dropped = c.lacked
	}
	return !t.struck(r, c) && (dropped.IsZero() || !c.Off && !t.inEffect(dropped))
}

// present is the voter's reading. It leaves the grace to the leader, who has heard the lists at another time.
func (t *Table) present(r *row, c *chain) bool { return listed(r, c) && !t.struck(r, c) }

// hoped is the reading for tries. Lists travel only with commits, so in a stall they say nothing.
func (t *Table) hoped(r *row, c *chain) bool {
	return listed(r, c) || !r.Self && !slices.ContainsFunc(t.chains, func(d *chain) bool { return t.now.Sub(r.heard) <= d.pause() })
}

// pause is longer than the time between two blocks of a chain that keeps time.
func (c *chain) pause() time.Duration { return time.Duration(c.BlockTime+1) * time.Second }

// overdue says whether the grace has passed since a time, in which one of some chains should have had a block.
func (t *Table) overdue(since time.Time, chains ...*chain) bool {
	return slices.ContainsFunc(chains, func(c *chain) bool { return t.now.Sub(since) >= max(t.grace, c.pause()) })
}

func power(rows []*row) (sum int64) {
	for _, r := range rows {
		sum += r.Power
	}
	return sum
}

func (t *Table) quorum(rows []*row) bool { return 3*power(rows) > 2*power(t.rows) }

// fits says whether the rows of a quorum contain a whole group. Suspects count only for a chain alone.
func (t *Table) fits(has reading, group ...*chain) bool {
	var sum int64
	for _, r := range t.rows {
		if (len(group) == 1 || !t.now.Before(r.suspect)) && !slices.ContainsFunc(group, func(c *chain) bool { return !has(r, c) }) {
			sum += r.Power
		}
	}
	return 3*sum > 2*power(t.rows)
}

// own says whether this operator can lead a chain.
func (t *Table) own(c *chain) bool {
	return c.Ready && !slices.ContainsFunc(t.rows, func(r *row) bool { return r.Self && t.struck(r, c) })
}

// alive says whether a chain is expected to go on. An operator that lacks it cannot test the others' lists by proposing it, so
// it believes them only while they build it.
func (t *Table) alive(c *chain) bool {
	return t.fits(t.awaited, c) && (t.own(c) || t.expected(c) || (c.Ready || c.covered) && !t.overdue(c.built, c))
}

// expected says whether this operator waits for a chain to become ready here.
func (t *Table) expected(c *chain) bool { return !c.Ready && !t.inEffect(c.lacked) }

// live returns the chains of the next slot, before they are grouped, and those that have fallen behind.
func (t *Table) live() (near, late []*chain) {
	alive := t.where(t.alive)
	if t.onlyAhead(alive) && !t.onlyAhead(t.chains) { // the set must be awake when the others return
		return nil, nil
	}
	for _, c := range alive {
		switch {
		case slices.ContainsFunc(alive, func(d *chain) bool { return t.lateBeside(c, d) }):
			late = append(late, c)
		case len(near) == 0 || c.next() < near[0].next():
			near = []*chain{c}
		case c.next() == near[0].next():
			near = append(near, c)
		}
	}
	return near, late
}

func (t *Table) fillTime(c *chain) time.Time { return timeOf(c.next()).Add(-t.fill) }

// spare says whether the next slot does not need the operators yet.
func (t *Table) spare(near []*chain) bool { return len(near) == 0 || t.now.Before(t.fillTime(near[0])) }

// grow adds own chains to a group while it fits. The first one changes with the slot, so bundles over each pair get their turn.
func (t *Table) grow(group, among []*chain) []*chain {
	for i := range among {
		c := among[(uint64(i)+among[0].next()/among[0].BlockTime)%uint64(len(among))]
		if t.own(c) && !slices.Contains(group, c) && t.fits(t.awaited, append(group, c)...) {
			group = append(group, c)
		}
	}
	return group
}

// Choice is a slot.
type Choice struct {
	Chains   []sequence.ChainID // ascending. None: this operator cannot lead it
	Wait     bool               // but it may in a moment
	Slot     sequence.Slot      // 0: no chain goes on
	Interval time.Duration      // the shortest block time
	// Try says that no quorum is known for the chain. The others need the time from Until on, unless that is zero.
	Try   bool
	Until time.Time
}

func choice(due, group []*chain) Choice {
	if len(due) == 0 {
		return Choice{Wait: true}
	}
	shortest := due[0].BlockTime
	for _, c := range due {
		shortest = min(shortest, c.BlockTime)
	}
	return Choice{Chains: ids(group), Slot: sequence.Slot(due[0].next()), Interval: time.Duration(shortest) * time.Second}
}

func ids(group []*chain) (out []sequence.ChainID) {
	for _, c := range group {
		out = append(out, c.ID)
	}
	slices.Sort(out)
	return out
}

func (t *Table) group(ids []sequence.ChainID) []*chain {
	return t.where(func(c *chain) bool { return slices.Contains(ids, c.ID) })
}

// Choose returns the next slot. Unless this operator leads, that leaves out what only a leader would know of: a voter that
// begins a height too early votes against it, while one that is late follows the proposal.
func (t *Table) Choose(leads bool) Choice {
	near, late := t.live()
	if slices.ContainsFunc(t.chains, func(c *chain) bool { return t.expected(c) && !c.covered && t.alive(c) }) {
		wait := choice(near, nil) // whatever its head is: after a start or an L1 reorg that is not known
		wait.Wait = true
		return wait
	}
	switch c := t.extra(near, late, leads); {
	case slices.Contains(late, c):
		group := t.grow([]*chain{c}, filter(late, func(d *chain) bool { return d.next() == c.next() }))
		return choice(group, group)
	case c != nil:
		return t.try(c, near)
	case leads && len(late) > 0 && t.spare(near): // otherwise the spare time might always fall to this leader
		return choice(late[:1], nil)
	}
	group := t.grow(nil, near)
	if lacked := filter(near, func(c *chain) bool { return !t.own(c) && t.fits(t.awaited, append(group, c)...) }); len(lacked) > 0 {
		pass := choice(near, nil)
		pass.Wait = slices.ContainsFunc(lacked, t.expected)
		return pass
	}
	return choice(near, group)
}

// extra returns the late chain or the try that goes before the next slot, nil if none does.
func (t *Table) extra(near, late []*chain, leads bool) *chain {
	waiting := t.where(func(c *chain) bool {
		mine, anyone := t.now.Sub(later(c.built, c.tried)), t.now.Sub(later(c.built, later(c.tried, c.proposed)))
		switch {
		case slices.Contains(late, c) && t.own(c):
			// Without spare time it does not catch up, but takes turns with the others so as to fall no further behind.
			return t.spare(near) || anyone >= time.Duration(c.BlockTime)*time.Second && near[0].built.After(c.built)
		case !leads || !t.triable(c):
			return false
		case len(near) == 0: // a lost round delays nobody
			return mine >= min(c.rest, firstRest)
		case t.spentTurn: // the set's state counts every lost round, and shortens the turns of a leader that keeps losing
			return false
		case t.spare(near): // each leader has a rest of its own, or a liar could keep the chain out by losing tries
			return mine >= c.rest || anyone >= retryAfter
		}
		return c.next() <= near[0].next() && anyone >= c.rest+starvedAfter
	})
	if len(waiting) == 0 {
		return nil
	}
	return slices.MinFunc(waiting, func(c, d *chain) int {
		return cmp.Or(later(c.built, c.tried).Compare(later(d.built, d.tried)), c.proposed.Compare(d.proposed))
	})
}

func (t *Table) triable(c *chain) bool {
	return c.Ready && !t.now.Before(t.fillTime(c)) && !t.alive(c) && t.fits(t.hoped, c)
}

func (t *Table) try(c *chain, near []*chain) Choice {
	untested := func(d *chain) bool {
		return d.next() == c.next() && d.rest == 0 && t.triable(d) && !slices.ContainsFunc(t.rows, func(r *row) bool { return t.struck(r, d) })
	}
	group := []*chain{c}
	if untested(c) { // only old lists speak against them
		group = t.where(untested)
	}
	try := choice(group, group)
	if try.Try = true; !t.spare(near) {
		try.Until = t.now.Add(try.Interval)
	} else if len(near) > 0 {
		try.Until = t.fillTime(near[0])
	}
	return try
}

// Continue returns the chains that go on while a slot is open. Its other chains get deferred seals. seal says that a late chain
// needs the time of the slot's further subblocks.
func (t *Table) Continue(open []sequence.ChainID) (going []sequence.ChainID, seal bool) {
	outside := func(c *chain) bool { return !slices.Contains(open, c.ID) && t.alive(c) }
	_, late := t.live()
	return ids(append(t.grow(nil, t.group(open)), t.where(outside)...)), slices.ContainsFunc(late, outside)
}

// Together says whether chains fit into one slot.
func (t *Table) Together(chains []sequence.ChainID) bool {
	return t.fits(t.awaited, t.group(chains)...)
}

// Stalled says whether nothing was agreed for the grace.
func (t *Table) Stalled() bool { return t.now.Sub(t.committed) >= t.grace }

// Omitted returns a chain for whose absence this operator refuses a slot.
func (t *Table) Omitted(slot sequence.Slot, chains []sequence.ChainID) (sequence.ChainID, bool) {
	group := t.group(chains)
	for _, c := range t.chains {
		// The clock counts too, or a leader could leave a chain behind by building another one early.
		passed := !t.now.Before(timeOf(c.next())) && slices.ContainsFunc(t.chains, func(d *chain) bool {
			running := d.Ready || t.alive(d) // a dead chain keeps its head in a reorg
			return d.Head >= c.next() && running && !t.ahead(d)
		})
		if c.next() <= uint64(slot) && !passed && t.joins(group, c) && !t.lenient() {
			return c.ID, true
		}
	}
	return 0, false
}

func (t *Table) joins(group []*chain, c *chain) bool {
	return !slices.Contains(group, c) && t.own(c) && t.fits(t.present, append(group, c)...)
}

// lenient says whether an honest leader must have another table than this one, so that omissions have to be accepted.
func (t *Table) lenient() bool {
	marked := filter(t.rows, func(r *row) bool { return t.now.Before(r.marked) })
	return 3*power(marked) > power(t.rows) || t.overdue(t.committed, t.chains...)
}
