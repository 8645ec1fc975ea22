package lineup

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Table is all that an operator remembers for the rule. Its methods go by the last Observe, and must not overlap.
type Table struct {
	grace     time.Duration // for which all chains wait for one
	fill      time.Duration // how long before its timestamp a slot needs the operators
	now       time.Time     // of the last Observe
	subblocks int           // of a slot

	chains []*chain // ascending
	rows   []*row

	lastRound    Round
	lastSubblock *sequence.Subblock // that was agreed; nil before the first
	// lastCommit is when a subblock was last agreed, other than of chains that are Off.
	lastCommit time.Time
	// lastSlotSplit says that the newest slot has gone on without a chain of its timestamp.
	lastSlotSplit bool
	// roundIsEarly says that the present round has begun in spare time, because a try was lost.
	roundIsEarly bool
	// turnSpentOnTry says that a lost try has cost this operator its last turn.
	turnSpentOnTry bool
}

// New makes the table of an operator that is alone until it hears of others. fill is how long before its timestamp a slot needs
// the operators.
func New(now time.Time, grace, fill time.Duration) *Table {
	t := &Table{grace: grace, fill: fill, subblocks: 1, now: now, lastCommit: now}
	t.Hear([]Report{{Self: true, Power: 1}})
	return t
}

// SetSubblocks says how many a slot has.
func (t *Table) SetSubblocks(n int) { t.subblocks = n }

// Observe takes in the time, and the chains of the set, ascending.
func (t *Table) Observe(now time.Time, members []Chain) {
	t.advance(now)
	t.setChains(members)
	for _, c := range t.chains {
		t.noteAbsence(c)
	}
	t.findSuspects()
}

// advance moves the clock. The grace bounds how long a ready chain waits, so it does not run while none is ready.
func (t *Table) advance(now time.Time) {
	anyWaited := t.anyWaits()
	notLost := t.where(func(c *chain) bool { return !t.inEffect(c.absence.loss) })
	t.now = now
	if anyWaited {
		return
	}
	for _, c := range notLost {
		c.absence.loss = t.lossWithFullGrace()
		c.due = later(c.due, now)
	}
}

// anyWaits says whether a chain would build its next block if the others were ready.
func (t *Table) anyWaits() bool {
	return slices.ContainsFunc(t.chains, func(c *chain) bool { return c.Ready && !t.ahead(c) })
}

func (t *Table) setChains(members []Chain) {
	chains := make([]*chain, len(members))
	for i, m := range members {
		c := t.chain(m.ID)
		if c == nil {
			c = &chain{Chain: m, due: later(t.now, timeOf(m.Head+m.BlockTime)), lastBuilt: t.now}
		}
		c.observe(m, t.now)
		chains[i] = c
	}
	departed := t.where(func(c *chain) bool { return !slices.Contains(chains, c) })
	for _, c := range departed { // no vote could lift its strikes
		for _, r := range t.rows {
			delete(r.strikes, c.ID)
			delete(r.unlisted, c.ID)
		}
	}
	t.chains = chains
}

func (t *Table) noteAbsence(c *chain) {
	switch {
	case c.Ready:
		c.absence = absence{}
	case c.Off:
		c.absence.loss = t.lossWithoutGrace()
	default:
		lost := t.newLoss(c)
		if !c.absence.loss.exists() || lost.effective.Before(c.absence.loss.effective) {
			c.absence.loss = lost
		}
	}
}

// chain returns nil for one that is not in the set.
func (t *Table) chain(id sequence.ChainID) *chain {
	for _, c := range t.chains {
		if c.ID == id {
			return c
		}
	}
	return nil
}

func (t *Table) group(ids []sequence.ChainID) []*chain {
	return t.where(func(c *chain) bool { return slices.Contains(ids, c.ID) })
}

func (t *Table) where(is func(*chain) bool) []*chain { return filter(t.chains, is) }

func filter[T any](all []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !is(x) })
}

func timeOf(timestamp uint64) time.Time { return time.Unix(int64(timestamp), 0) }

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
