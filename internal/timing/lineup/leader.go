package lineup

import (
	"cmp"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Choice is a slot.
type Choice struct {
	Chains   []sequence.ChainID // ascending. None: this operator cannot lead it, and passes its turn
	Wait     bool               // but it may be able to in a moment
	Slot     sequence.Slot      // 0: no chain goes on
	Interval time.Duration      // the shortest block time
	// Try says that no quorum is known for the chain. The others need the time from Until on, unless that is zero.
	Try   bool
	Until time.Time
	// Offer is a chain that is set aside, and whose finished block goes before the slot. 0: none does.
	Offer sequence.ChainID
}

// choice is the slot of the due chains, of which this operator would propose a group.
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

func pass(due []*chain) Choice { return choice(due, nil) }

func wait(due []*chain) Choice {
	c := pass(due)
	c.Wait = true
	return c
}

// Choose returns the next slot. Unless this operator leads, it has no tries, no offers, and no catching up in spare time: a voter that
// begins a height too early votes against it, while one that is late follows the proposal.
func (t *Table) Choose(leads bool) Choice {
	upcoming, late := t.schedule()
	waiting := t.outOfTurn(upcoming, late, leads)
	toBuild := filter(waiting, func(c *chain) bool { return !t.offerable(c) })
	var next Choice
	switch {
	case slices.ContainsFunc(t.chains, t.holdsUpAll):
		next = wait(upcoming)
		waiting = filter(waiting, t.offerable) // those need no other chain
	case len(toBuild) > 0 && slices.Contains(late, toBuild[0]):
		next = t.catchUp(toBuild[0], late)
	case len(toBuild) > 0:
		next = t.try(toBuild[0], upcoming)
	case leads && len(late) > 0 && !t.slotIsDue(upcoming):
		// This leader cannot build the late chains. It passes, or the spare time might always fall to it.
		next = pass(late[:1])
	default:
		next = t.regular(upcoming)
	}
	if len(waiting) > 0 && t.offerable(waiting[0]) {
		next.Offer = waiting[0].ID
	}
	return next
}

// holdsUpAll says that a chain is waited for, whatever its head is: after a start or an L1 reorg that is not known.
func (t *Table) holdsUpAll(c *chain) bool {
	return t.awaitedHere(c) && !c.absence.builtByOthers && t.alive(c)
}

// regular is the slot of the punctual chains.
func (t *Table) regular(upcoming []*chain) Choice {
	group := t.grow(nil, upcoming)
	// Voters would refuse a slot without these.
	missing := filter(upcoming, func(c *chain) bool { return !t.canLead(c) && t.fits(t.forLeader, append(group, c)...) })
	switch {
	case slices.ContainsFunc(missing, t.awaitedHere):
		return wait(upcoming)
	case len(missing) > 0:
		return pass(upcoming)
	}
	return choice(upcoming, group)
}

// grow adds chains to a group while it fits. The first one changes with the slot, so that groups vary, for the bundles over them.
func (t *Table) grow(group, among []*chain) []*chain {
	for i := range among {
		first := among[0].next() / among[0].BlockTime
		c := among[(first+uint64(i))%uint64(len(among))]
		if t.canLead(c) && !slices.Contains(group, c) && t.fits(t.forLeader, append(group, c)...) {
			group = append(group, c)
		}
	}
	return group
}

// outOfTurn returns the chains that go before the upcoming ones: late chains, finished blocks and tries. The one that has waited
// longest comes first.
func (t *Table) outOfTurn(upcoming, late []*chain, leads bool) []*chain {
	waiting := t.where(func(c *chain) bool {
		switch {
		case slices.Contains(late, c) && t.canLead(c):
			return t.hasSpareTime(upcoming) || c.takesItsTurn(t.now, upcoming)
		case !leads:
			return false
		case t.offerable(c):
			return t.hasTimeForOffer(upcoming) || c.takesItsTurn(t.now, upcoming) || t.starved(c)
		}
		return t.triable(c) && t.tryIsDue(c, upcoming)
	})
	slices.SortStableFunc(waiting, func(a, b *chain) int {
		return cmp.Or(a.waitsSince().Compare(b.waitsSince()), a.tries.anyLost.Compare(b.tries.anyLost))
	})
	return waiting
}

// takesItsTurn is the rule for a chain that is late or set aside, when there is no spare time. It does not catch up then, but takes
// turns with the others so as to fall no further behind.
func (c *chain) takesItsTurn(now time.Time, upcoming []*chain) bool {
	rested := now.Sub(later(c.tries.ownLost, c.tries.anyLost)) >= c.pace().Block
	othersWentLast := upcoming[0].lastBuilt.After(c.lastBuilt)
	return rested && othersWentLast && !now.Before(c.nextTurn)
}

// waitsSince orders the chains that wait for a turn. Another leader's lost try does not count, or a liar could keep a chain out.
// But any leader offers the same finished block.
func (c *chain) waitsSince() time.Time {
	if c.Finished != 0 {
		return c.lastChance()
	}
	return c.lastOwnChance()
}

// starved says that a chain which is left out has waited for spare time long enough.
func (t *Table) starved(c *chain) bool {
	return t.now.Sub(c.lastChance()) >= c.tries.rest+limits.StarvedAfter
}

// offerable says that a chain has a finished block, and that voters would accept it alone.
func (t *Table) offerable(c *chain) bool {
	if c.Finished == 0 {
		return false
	}
	_, omits := t.Omitted(sequence.Slot(c.Finished), []sequence.ChainID{c.ID})
	return !omits
}

func (t *Table) catchUp(c *chain, late []*chain) Choice {
	equallyLate := filter(late, func(other *chain) bool { return other.next() == c.next() })
	group := t.grow([]*chain{c}, equallyLate)
	return choice(group, group)
}

// triable says that a chain is left out, although a proposal of it might be agreed on.
func (t *Table) triable(c *chain) bool {
	buildable := c.Ready && !t.now.Before(t.fillTime(c))
	return buildable && !t.alive(c) && t.fits(t.forTry, c)
}

func (t *Table) tryIsDue(c *chain, upcoming []*chain) bool {
	sinceOwn := t.now.Sub(c.lastOwnChance())
	sinceAny := t.now.Sub(c.lastChance())
	switch {
	case len(upcoming) == 0: // a lost round delays nobody
		return sinceOwn >= min(c.tries.rest, limits.FirstRest)
	case t.turnSpentOnTry: // the set's state counts every lost round, and shortens the turns of a leader that keeps losing
		return false
	case t.hasSpareTime(upcoming): // each leader has a rest of its own, or a liar could keep the chain out by losing tries
		return sinceOwn >= c.tries.rest || sinceAny >= limits.RetryAfter
	}
	// While the others catch up there is no spare time for long, and a lost round makes no punctual block late.
	othersCatchUp := t.now.Sub(timeOf(upcoming[0].next())) > t.grace
	return c.next() <= upcoming[0].next() && (t.starved(c) || othersCatchUp && sinceAny >= limits.StarvedAfter)
}

// try has a chain alone, so that the votes say who lacks it. Untested chains are tried together.
func (t *Table) try(c *chain, upcoming []*chain) Choice {
	group := []*chain{c}
	if t.untested(c) {
		group = t.where(func(other *chain) bool { return other.next() == c.next() && t.untested(other) })
	}
	try := choice(group, group)
	try.Try = true
	if !t.hasSpareTime(upcoming) {
		try.Until = t.now.Add(try.Interval)
	} else if len(upcoming) > 0 {
		try.Until = t.fillTime(upcoming[0])
	}
	return try
}

// untested says that only old lists speak against a chain.
func (t *Table) untested(c *chain) bool {
	return c.tries.rest == 0 && t.triable(c) && !slices.ContainsFunc(t.rows, func(r *row) bool { return t.struck(r, c) })
}

// Continue returns the chains that go on while a slot is open. Its other chains get deferred seals. seal says that a late chain
// needs the time of the slot's further subblocks.
func (t *Table) Continue(open []sequence.ChainID) (going []sequence.ChainID, seal bool) {
	aliveOutside := func(c *chain) bool { return !slices.Contains(open, c.ID) && t.alive(c) }
	stillFit := t.grow(nil, t.group(open))
	_, late := t.schedule()
	return ids(slices.Concat(stillFit, t.where(aliveOutside))), slices.ContainsFunc(late, aliveOutside)
}

// EndsEarly says whether an open slot is to have one subblock less than usual.
//
// A chain that no quorum lists may be set aside at some operators, and only such an operator can offer its block, when it opens
// a slot. Leaders follow each other in a fixed order, so with four operators and two subblocks the same two would open all
// slots. A shorter slot now and then passes that on.
func (t *Table) EndsEarly(open []sequence.ChainID) bool {
	group := t.group(open)
	if len(t.rows) == 1 || len(group) == 0 || group[0].next()/group[0].BlockTime%limits.EndEarlyEvery != 0 {
		return false
	}
	return slices.ContainsFunc(t.chains, func(c *chain) bool {
		buildable := c.Ready || c.Finished != 0
		return buildable && !t.alive(c) && !t.fits(listed, c)
	})
}
