package bundlepool

import (
	"math"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// tallyHeights is for how many heights a leader's listing counts. All operators need the same: see spec/endings.md.
const tallyHeights = 256

// tally has what leaders have listed in the newest agreed subblocks. Its exported fields are stored.
type tally struct {
	Set     common.Hash   // whose heights these are
	Height  uint64        // of the newest agreed subblock
	Highest sequence.Slot // of all agreed subblocks
	// Forgotten is the newest height that may have ended a bundle, and whose list is not here.
	Forgotten uint64
	// Gap is the newest height that this operator has skipped, by a snapshot or by losing the pool's file.
	Gap   uint64
	Lists []*list // ascending by height; never changed in place

	byTag map[sequence.Tag][]listing // ascending by height
}

// unknownHeight is a Gap until the next subblock says where it ends.
const unknownHeight = math.MaxUint64

// list has the endings of one agreed subblock.
type list struct {
	Height  uint64
	Leader  common.Address
	Power   uint64
	Entries []listed
}

type listed struct {
	Ending sequence.Ending
	Final  bool // with it, enough leaders have listed the bundle
}

// listing is an entry with its list.
type listing struct {
	*list
	*listed
}

// moveTo goes to the next agreed height, and drops the lists that count no longer.
func (t *tally) moveTo(height uint64) {
	if t.Gap == unknownHeight {
		t.Gap = height - 1
	}
	t.Height = height
	for len(t.Lists) > 0 && t.Lists[0].Height+tallyHeights <= height {
		old := t.Lists[0]
		t.Lists = t.Lists[1:]
		for _, e := range old.Entries {
			if e.Final {
				t.Forgotten = max(t.Forgotten, old.Height)
			}
			tag := e.Ending.Tag
			t.byTag[tag] = t.byTag[tag][1:]
			if len(t.byTag[tag]) == 0 {
				delete(t.byTag, tag)
			}
		}
	}
}

func (t *tally) add(l *list) {
	if t.byTag == nil {
		t.byTag = map[sequence.Tag][]listing{}
	}
	t.Lists = append(t.Lists, l)
	for i := range l.Entries {
		tag := l.Entries[i].Ending.Tag
		t.byTag[tag] = append(t.byTag[tag], listing{l, &l.Entries[i]})
	}
}

// suffices says whether the leaders who have listed a bundle have more than a third of the power, with one who lists it now.
func (t *tally) suffices(tag sequence.Tag, by Turn) bool {
	powers := map[common.Address]uint64{}
	for _, l := range t.byTag[tag] {
		powers[l.Leader] = l.Power
	}
	powers[by.Leader] = by.Power
	var sum uint64
	for _, power := range powers {
		sum += power
	}
	return sum > by.Total/3
}

// endedAfter says whether a bundle may have ended at a height above the given one.
func (t *tally) endedAfter(tag sequence.Tag, height uint64) bool {
	return height < max(t.Forgotten, t.Gap) ||
		slices.ContainsFunc(t.byTag[tag], func(l listing) bool { return l.Final && l.Height > height })
}

// kind is the one that all leaders have given a bundle. If they differ, it has failed.
func (t *tally) kind(tag sequence.Tag) sequence.EndingKind {
	all := t.byTag[tag]
	if len(all) == 0 || slices.ContainsFunc(all, func(l listing) bool { return l.Ending.Kind != all[0].Ending.Kind }) {
		return sequence.EndFailed
	}
	return all[0].Ending.Kind
}

// withdrew says whether the set has ended a bundle as cancelled or replaced.
func (t *tally) withdrew(tag sequence.Tag) bool {
	return t.kind(tag) != sequence.EndFailed && slices.ContainsFunc(t.byTag[tag], func(l listing) bool { return l.Final })
}

// incomplete says whether listings count that this operator has not seen.
func (t *tally) incomplete() bool { return t.Gap > 0 && t.Gap+tallyHeights > t.Height }

// stored returns a copy with the lists above a height. It is nil before protocol version 2, whose programs could not read it.
func (t *tally) stored(above uint64) *tally {
	if t == nil || t.Height == 0 && t.Gap == 0 {
		return nil
	}
	c := *t
	c.byTag = nil
	c.Lists = slices.DeleteFunc(slices.Clone(t.Lists), func(l *list) bool { return l.Height <= above })
	return &c
}

// restored returns the tally that a stored one, which may be nil, stands for in a set.
func (t *tally) restored(set common.Hash) tally {
	if t == nil {
		return tally{Set: set}
	}
	if t.Set != set { // the operator has changed its rotation
		return tally{Set: set, Highest: t.Highest}
	}
	out := tally{Set: set, Highest: t.Highest, Forgotten: t.Forgotten}
	for _, l := range t.Lists {
		out.add(l)
	}
	out.moveTo(t.Height)
	out.Gap = t.Gap
	return out
}
