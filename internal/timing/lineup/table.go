// Package lineup is the rule for which chains build the next slot. Leaders, voters and a solo operator all follow it. It does
// no I/O and reads no clock.
//
// Each operator keeps its own Table, with a row for every operator: the chains that its precommits list, less those for which
// it has not prevoted. A group of chains fits if the rows of a quorum contain all of it. A leader proposes the oldest group that
// fits, and a voter refuses a slot to which it could add a chain. table.go has what is remembered, rule.go what follows from it.
package lineup

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	memory = time.Minute // of suspects and marks
	// A chain rests between tries, since each lost one costs the other chains a round.
	firstRest   = time.Second
	longestRest = 16 * time.Second
)

// Chain is how a chain of the set is at this operator.
type Chain struct {
	ID              sequence.ChainID
	Head, BlockTime uint64 // in seconds. Head may be outdated unless the chain is Ready or Deriving
	Agreed          uint64 // the timestamp of its newest agreed block, 0 if that is not known
	Ready           bool
	Off             bool // it is not ready, and waiting would not help
	Busy            bool // it is not ready only because it takes its last block
	Deriving        bool // it is not ready because derivation builds its blocks
}

// A loss is the time from which a row lacks a chain. Until then the chain is waited for. Zero: there is none.
type loss = time.Time

type chain struct {
	Chain
	located  bool      // Head was agreed, or read while the chain was ready
	due      time.Time // when its next block is expected: its timestamp, unless the whole set is catching up
	built    time.Time // when a subblock with it was last agreed
	lacked   loss      // in this operator's own list
	covered  bool      // the others have built it since
	failed   loss      // in all rows, by this operator's own builds
	failures int
	tried    time.Time // by this operator, in vain
	proposed time.Time // by any leader, in vain
	rest     time.Duration
}

func (c *chain) next() uint64 { return c.Head + c.BlockTime }

type strike struct {
	from    loss
	opening bool // a vote for a later subblock of a slot does not refute it
}

type row struct {
	Report
	heard   time.Time
	dropped map[sequence.ChainID]loss
	struck  map[sequence.ChainID]strike
	pending loss // of the newest strike, until that is counted or lifted
	// These last until a time.
	warned, suspect, marked time.Time
	missed                  bool // it has lost its last turn
	unheard                 bool // its vote for the newest subblock may still come
}

// Table is all that an operator remembers for the rule. Its methods go by the last Observe, and must not overlap.
type Table struct {
	grace, fill time.Duration
	now         time.Time
	chains      []*chain // ascending
	rows        []*row

	round     Round              // that has ended last
	last      *sequence.Subblock // that was agreed last
	committed time.Time
	split     bool // the newest slot has gone on without a chain
	early     bool // the present round has begun in spare time, because a try was lost
	spentTurn bool // a lost try has cost this operator its last turn
}

// New makes the table of an operator that is alone until it hears of others. fill is how long before its timestamp a slot needs
// the operators.
func New(now time.Time, grace, fill time.Duration) *Table {
	t := &Table{grace: grace, fill: fill, now: now, committed: now}
	t.Hear([]Report{{Self: true, Power: 1}})
	return t
}

func timeOf(timestamp uint64) time.Time { return time.Unix(int64(timestamp), 0) }

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (t *Table) chain(id sequence.ChainID) *chain {
	for _, c := range t.chains {
		if c.ID == id {
			return c
		}
	}
	return nil
}

func (t *Table) where(is func(*chain) bool) []*chain { return filter(t.chains, is) }

func filter[T any](all []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !is(x) })
}

// needs returns the chains on which a voter has to build in order to vote for a subblock.
func (t *Table) needs(sub *sequence.Subblock) []*chain {
	return t.where(func(c *chain) bool {
		seal, sealed := sub.Seal(c.ID)
		return sub.Result(c.ID).Chain == c.ID && (!sealed || !seal.Deferred())
	})
}

// lose returns a loss that is learned now. The grace counts from when the chain was due, so a flapping one cannot renew it.
func (t *Table) lose(c *chain) loss {
	if t.ahead(c) {
		return t.now
	}
	if c.located && slices.ContainsFunc(t.chains, func(d *chain) bool { return d.Ready && t.lateBeside(c, d) }) {
		return t.now
	}
	if c.Busy { // no fault: package slowness limits that wait
		return t.now.Add(t.grace)
	}
	return t.now.Add(t.grace - max(0, t.now.Sub(c.due)))
}

func (t *Table) inEffect(l loss) bool { return !l.IsZero() && !t.now.Before(l) }

// Observe takes in the time, and the chains of the set, ascending.
func (t *Table) Observe(now time.Time, members []Chain) {
	if !slices.ContainsFunc(t.chains, func(c *chain) bool { return c.Ready && !t.ahead(c) }) { // no chain has waited meanwhile
		for _, c := range t.where(func(c *chain) bool { return !t.inEffect(c.lacked) }) {
			c.lacked, c.due = now.Add(t.grace), later(c.due, now)
		}
	}
	t.now = now
	chains := make([]*chain, len(members))
	for i, m := range members {
		c := t.chain(m.ID)
		if c == nil {
			c = &chain{Chain: m, due: later(now, timeOf(m.Head+m.BlockTime)), built: now}
		}
		c.Agreed = max(c.Agreed, m.Agreed)
		if m.Ready || m.Deriving || !c.located {
			t.move(c, m.Head)
		}
		c.Ready, c.Off, c.Busy, c.located = m.Ready, m.Off, m.Busy, c.located || m.Ready
		chains[i] = c
	}
	for _, left := range t.where(func(c *chain) bool { return !slices.Contains(chains, c) }) { // no vote could lift its strikes
		for _, r := range t.rows {
			delete(r.struck, left.ID)
			delete(r.dropped, left.ID)
		}
	}
	t.chains = chains
	for _, c := range chains {
		switch {
		case c.Ready:
			c.lacked, c.covered = loss{}, false
		case c.Off:
			c.lacked = now
		case c.lacked.IsZero() || t.lose(c).Before(c.lacked):
			c.lacked = t.lose(c)
		}
	}
	t.findSuspects()
}

func (t *Table) move(c *chain, head uint64) {
	if head == c.Head {
		return
	}
	if c.due = c.due.Add(timeOf(head).Sub(timeOf(c.Head))); head < c.Head || c.due.After(t.now) {
		c.due = t.now
	}
	c.Head = head
	c.due = later(c.due, timeOf(c.next()))
}

// findSuspects finds the rows on which two strikes have taken effect within a minute. A liar could otherwise vote for each
// chain alone, and stall their group again and again.
func (t *Table) findSuspects() {
	for _, r := range t.rows {
		if t.inEffect(r.pending) {
			if t.now.Before(r.warned) {
				r.suspect = t.now.Add(memory)
			}
			r.pending, r.warned = loss{}, t.now.Add(memory)
		}
	}
	if !t.quorum(t.trusted()) { // liars are fewer, so the network or this operator is at fault
		for _, r := range t.rows {
			r.suspect = time.Time{}
		}
	}
}

func (t *Table) trusted() []*row {
	return filter(t.rows, func(r *row) bool { return !r.Gone && !t.now.Before(r.suspect) })
}

// Hear implements Listener.
func (t *Table) Hear(reports []Report) {
	rows := make([]*row, len(reports))
	for i, report := range reports {
		r := &row{dropped: map[sequence.ChainID]loss{}, struck: map[sequence.ChainID]strike{}}
		if at := slices.IndexFunc(t.rows, func(r *row) bool { return r.Voter == report.Voter }); at >= 0 {
			r = t.rows[at]
		}
		for _, c := range t.chains {
			t.hear(r, &report, c)
		}
		if r.Report = report; r.Fresh {
			if r.heard = t.committed; r.unheard {
				t.lift(r)
			}
		}
		rows[i] = r
	}
	t.rows = rows
}

func (t *Table) hear(r *row, report *Report, c *chain) {
	switch _, dropped := r.dropped[c.ID]; {
	case report.Self || dropped != report.lists(c.ID):
	case dropped:
		delete(r.dropped, c.ID)
		c.rest = min(c.rest, firstRest)
	default:
		if r.dropped[c.ID] = t.lose(c); t.split || !r.Known { // it has been waited for, or may be old
			r.dropped[c.ID] = t.now
		}
		if _, struck := r.struck[c.ID]; struck { // so that was why
			clear(r.struck)
			r.pending = loss{}
		}
	}
}

// Ended implements Listener. It excuses a lost try, and the rounds that begin after it before any slot is due.
func (t *Table) Ended(round Round) (excused bool) {
	t.round = round
	near, late := t.live()
	excused = !round.Agreed && (t.early || t.wasTry(round.Lost, late))
	t.early = excused && t.spare(near)
	if len(t.rows) > 1 && slices.ContainsFunc(t.rows, func(r *row) bool { return r.Self && r.Voter == round.Leader }) {
		t.spentTurn = excused
	}
	if !round.Agreed {
		t.lost(round, near)
	}
	return excused
}

// wasTry says whether a proposal had only chains that the others go on without. To a node that has never proposed a disputed
// chain, such as a follower, that chain is merely late.
func (t *Table) wasTry(sub *sequence.Subblock, late []*chain) bool {
	if sub == nil {
		return false
	}
	group := t.needs(sub)
	return len(group) > 0 && !slices.ContainsFunc(group, func(c *chain) bool { return t.alive(c) && !slices.Contains(late, c) })
}

// lost takes in a lost round. Only an operator's own proposals strike: another leader could show its own to few voters.
func (t *Table) lost(round Round, near []*chain) {
	for _, r := range t.rows {
		if r.Voter == round.Leader && !t.spare(near) {
			if r.missed {
				r.marked = t.now.Add(memory)
			}
			r.missed = true
		}
	}
	if round.Lost == nil {
		return
	}
	group := t.needs(round.Lost)
	for _, c := range group {
		c.proposed = t.now
	}
	if !round.Own {
		return
	}
	for _, c := range group {
		if c.Ready && !t.alive(c) {
			c.backOff(t.now)
		}
	}
	for _, r := range t.rows {
		excused := slices.ContainsFunc(group, func(c *chain) bool { return c.Off || !r.lists(c.ID) || !r.struck[c.ID].from.IsZero() })
		if r.Self || round.Prevotes[r.Voter] || excused {
			continue
		}
		for _, c := range group {
			if r.pending = t.lose(c); t.now.Before(r.suspect) {
				r.pending = t.now
			}
			r.struck[c.ID] = strike{r.pending, round.Lost.Index == 0}
		}
	}
}

func (c *chain) backOff(now time.Time) {
	c.tried, c.rest = now, min(max(2*c.rest, firstRest), longestRest)
}

// Failed strikes a chain from all rows, because it has made this operator's own build fail. If that is certain to happen again,
// there is no grace.
func (t *Table) Failed(id sequence.ChainID, certain bool) {
	switch c := t.chain(id); {
	case c == nil:
	case certain && t.inEffect(c.failed):
		c.backOff(t.now)
	case certain:
		c.failed = t.now
	default:
		if c.failures++; c.failed.IsZero() {
			c.failed = t.lose(c)
		}
		c.tried, c.rest = t.now, firstRest
	}
}

// Outvoted strikes a chain from this operator's own row: the set has agreed on a block that it would have built otherwise.
func (t *Table) Outvoted(id sequence.ChainID) {
	for _, r := range t.rows {
		if r.Self {
			r.struck[id], r.unheard = strike{t.now, true}, false
		}
	}
}

// Agreed takes in a committed subblock.
func (t *Table) Agreed(sub *sequence.Subblock) {
	group := t.where(func(c *chain) bool { return sub.Result(c.ID).Chain == c.ID })
	// Blocks that are made in the background go on while all other chains are stalled.
	if slices.ContainsFunc(group, func(c *chain) bool { return !c.Off }) {
		if sub.Index == 0 {
			t.opened(uint64(sub.Slot), group)
		}
		t.committed = t.now
	}
	for _, c := range t.needs(sub) {
		c.built, c.covered = t.now, c.covered || !c.Ready && sub.Index == 0
		if sub.Last() {
			c.failed, c.failures, c.rest = loss{}, 0, 0
		}
	}
	for _, c := range group {
		if sub.Last() {
			t.move(c, uint64(sub.Slot))
			c.located = true
			c.Agreed = uint64(sub.Slot)
		}
		if len(group) == len(t.chains) && t.now.Sub(c.due) > 2*t.grace { // waiting for chains does not explain that
			c.due = t.now
		}
	}
	t.last = sub
	for _, r := range t.rows {
		yes, voted := t.round.Prevotes[r.Voter]
		if r.unheard = !voted; yes {
			t.lift(r)
		}
		r.missed = r.missed && r.Voter != t.round.Leader
	}
}

// opened notes what a slot's chains say about the other operators' tables.
func (t *Table) opened(slot uint64, group []*chain) {
	left := t.where(func(c *chain) bool { return c.next() == slot && !slices.Contains(group, c) })
	differs := t.lenient() && slices.ContainsFunc(left, func(c *chain) bool { return t.joins(group, c) })
	stalled := t.overdue(t.committed, t.chains...)
	for _, r := range t.rows {
		switch leads := r.Voter == t.round.Leader; {
		case differs && (leads || stalled):
			r.marked = t.now.Add(memory)
		case leads && len(group) == len(t.chains):
			r.marked = time.Time{}
		}
	}
	if t.split = len(left) > 0; !t.split {
		return
	}
	for _, c := range append(left, group...) { // the wait is over
		if !c.Ready {
			c.lacked = t.now
		}
		for _, r := range t.rows {
			if _, dropped := r.dropped[c.ID]; dropped {
				r.dropped[c.ID] = t.now
			}
		}
	}
}

// lift takes back the strikes that a vote for the newest subblock refutes.
func (t *Table) lift(r *row) {
	for _, c := range t.needs(t.last) {
		if t.last.Index == 0 || !r.struck[c.ID].opening {
			delete(r.struck, c.ID)
		}
	}
	if r.unheard = false; len(r.struck) == 0 {
		r.pending = loss{}
	}
}
