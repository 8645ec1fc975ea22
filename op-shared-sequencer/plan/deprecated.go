package plan

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Chain is a chain that can be built on.
//
// Deprecated: the sequencer chooses chains by the operators' votes. Ask its Due.
type Chain struct {
	Head      uint64 // timestamp of the block that is built on
	BlockTime uint64 // in seconds
	// Probation: the chain made slots fail. It has to make a block alone before it builds with others.
	Probation bool
	// Resting: it made a slot fail a moment ago, and is not tried yet.
	Resting bool
}

// Next is the timestamp of the chain's next block.
func (c *Chain) Next() sequence.Slot { return sequence.Slot(c.Head + c.BlockTime) }

func (c *Chain) interval() time.Duration { return time.Duration(c.BlockTime) * time.Second }

// Slot is what to build next.
//
// Deprecated: the sequencer chooses chains by the operators' votes. Ask its Due.
type Slot struct {
	Chains []int         // that build it, as places in the list of ready chains; none: wait
	Newest sequence.Slot // the next slot of the chain furthest ahead
	Until  time.Time     // when the other chains need the time; zero: nobody waits
	Pause  time.Duration // how long to wait, if no chain builds
}

// overdue is how late a slot may be and still be built before those of chains that are further behind.
const overdue = 2 * time.Second

// Next plans the next slot. All chains whose next block has the same timestamp build it together. A chain
// that is behind, or on probation, builds in slots of its own, in the time that the others leave. waiting:
// the ready chains wait for one that is not.
//
// Deprecated: the sequencer chooses chains by the operators' votes. Ask its Due.
func (c *Config) Next(now time.Time, ready []Chain, waiting bool) Slot {
	var sound, probation []int
	for i := range ready {
		if ready[i].Probation {
			probation = append(probation, i)
		} else {
			sound = append(sound, i)
		}
	}
	next := Slot{Pause: Poll}
	if !waiting {
		next = c.groupByTimestamp(now, ready, sound)
	}
	for _, i := range probation {
		if ready[i].Resting || now.Before(time.Unix(int64(ready[i].Head), 0)) {
			continue
		}
		// The others may be able to begin at any time. So one that has fallen behind goes first until they are due.
		ahead := func(o int) bool { return ready[o].Head > ready[i].Head }
		due := func(o int) bool { return c.isTime(now, ready[o].Next()) }
		if len(next.Chains) > 0 && (!slices.ContainsFunc(next.Chains, ahead) || slices.ContainsFunc(sound, due)) {
			continue
		}
		alone := Slot{Chains: []int{i}, Newest: ready[i].Next()}
		for _, o := range sound {
			alone.Newest = max(alone.Newest, ready[o].Next())
			if needed := c.fillTime(ready[o].Next()); !waiting && (alone.Until.IsZero() || needed.Before(alone.Until)) {
				alone.Until = needed
			}
		}
		if !alone.Until.IsZero() && !alone.Until.After(now) { // they are overdue anyway
			alone.Until = now.Add(ready[i].interval())
		}
		return alone
	}
	return next
}

// groupByTimestamp plans a slot of chains that may build with each other.
func (c *Config) groupByTimestamp(now time.Time, ready []Chain, among []int) Slot {
	if len(among) == 0 {
		return Slot{Pause: Poll}
	}
	first, last := &ready[among[0]], &ready[among[0]]
	for _, i := range among[1:] {
		m := &ready[i]
		if m.Next() < first.Next() || (m.Next() == first.Next() && m.Head < first.Head) {
			first = m
		}
		if m.Next() > last.Next() || (m.Next() == last.Next() && m.Head > last.Head) {
			last = m
		}
	}
	slot := first.Next()
	// With a shorter block time a chain has slots of its own without being behind.
	if first.Head < last.Head && c.isTime(now, last.Next()) {
		slot = last.Next() // the others do not wait for the one that is behind
	}
	p := Slot{Newest: last.Next()}
	for _, i := range among {
		if ready[i].Next() == slot {
			p.Chains = append(p.Chains, i)
		}
	}
	// No block is started more than its block time ahead, as upstream.
	ahead := time.Unix(int64(ready[p.Chains[0]].Head), 0).Add(-c.Early()).Sub(now)
	if ahead > 0 {
		return Slot{Pause: min(ahead, Poll)}
	}
	return p
}

// isTime says whether a slot is to be built now: not early, and not long overdue. When
// all chains are overdue, after a pause or a reset, the one furthest behind goes
// first, so that they meet again.
func (c *Config) isTime(now time.Time, slot sequence.Slot) bool {
	return !now.Before(c.fillTime(slot)) && now.Before(time.Unix(int64(slot), 0).Add(overdue))
}

// fillTime is when a slot takes plain transactions from the pools at the latest: until then
// chains that are behind may build, also where fills begin earlier.
func (c *Config) fillTime(slot sequence.Slot) time.Time {
	return time.Unix(int64(slot), 0).Add(-c.FillLead)
}

// Due is when the first subblock of the next slot is to be proposed.
//
// Deprecated: the sequencer chooses chains by the operators' votes. Ask its Due.
func (c *Config) Due(now time.Time, ready []Chain) time.Time {
	// Each operator retries chains on probation at its own times, and all have to begin a height together.
	if sound := slices.DeleteFunc(slices.Clone(ready), func(m Chain) bool { return m.Probation }); len(sound) > 0 {
		ready = sound
	}
	if next := c.Next(now, ready, false); len(next.Chains) > 0 {
		m := &ready[next.Chains[0]]
		return c.Cut(m.Next(), m.interval(), 0)
	}
	// Nothing can be built yet: the earliest that will be, if any chain is ready.
	var due time.Time
	for i := range ready {
		if t := c.Cut(ready[i].Next(), ready[i].interval(), 0); due.IsZero() || t.Before(due) {
			due = t
		}
	}
	if due.Before(now) {
		return now.Add(Poll)
	}
	return due
}
