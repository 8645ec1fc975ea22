package check

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// The margin for noise. Two sequencers on one busy machine restart at different speeds, and a fault meets them in
// different phases of their slots.
const (
	// Punctual is how far from its timestamp a block may appear, and still be on time.
	Punctual = 4 * time.Second
	// MarginPercent of the blocks that are due, and MarginPerFault of blocks for each fault, may be late with us alone.
	MarginPercent  = 10
	MarginPerFault = 3 * time.Second
	// MarginBehind is how much later than the control we may reach any block.
	MarginBehind = 15 * time.Second
)

// aftermath is for how long blocks count after a fault, while a chain catches up.
const aftermath = 20 * time.Second

// Blocks is how one chain fared under one sequencer.
type Blocks struct {
	Due      int           // during the faults
	Made     int           // of those, when the faults ended
	OnTime   int           // of those
	Compared int           // of those: the others fall into times that say nothing, see alike
	MostLag  time.Duration // of the head behind the clock
}

// timeline is the heads of a chain at all operators, in the order of time.
type timeline history.Heads

func (s *Side) timeline(chain uint64, operators int) timeline {
	t := slices.DeleteFunc(timeline(slices.Clone(s.Heads)), func(h history.Head) bool { return h.Chain != chain || h.Node >= operators })
	slices.SortStableFunc(t, func(a, b history.Head) int { return a.Seen.Compare(b.Seen) })
	return t
}

// reached is the highest timestamp that any operator had shown by some time.
func (t timeline) reached(by time.Time) time.Time {
	var most uint64
	for _, h := range t {
		if h.Seen.After(by) {
			break
		}
		most = max(most, h.Time)
	}
	return time.Unix(int64(most), 0)
}

func (t timeline) lag(at time.Time) time.Duration { return max(0, at.Sub(t.reached(at))) }

// onTime is false for a block from the future too, which a wrong clock has made.
func (t timeline) onTime(slot time.Time, within time.Duration) bool {
	return t.reached(slot.Add(-within)).Before(slot) && !t.reached(slot.Add(within)).Before(slot)
}

// slots are the timestamps of a chain's blocks during the faults.
func (r *Record) slots(t timeline, chain uint64) (out []time.Time) {
	if len(t) == 0 {
		return nil
	}
	for at := time.Unix(int64(t[0].Time), 0); at.Before(r.Ended); at = at.Add(r.blockTime(chain)) {
		if !at.Before(r.Began) {
			out = append(out, at)
		}
	}
	return out
}

func (r *Record) blockTime(chain uint64) time.Duration {
	return time.Duration(r.Schedule.BlockTimes[chain]) * time.Second
}

// Blocks counts those of a chain on one side of the record.
func (r *Record) Blocks(side *Side, chain uint64) (b Blocks) {
	t := side.timeline(chain, r.Schedule.Operators)
	for _, slot := range r.slots(t, chain) {
		b.Due++
		if !t.reached(r.Ended.Add(r.Schedule.Paced(Punctual))).Before(slot) {
			b.Made++
		}
		if t.onTime(slot, r.Schedule.Paced(Punctual)) {
			b.OnTime++
		}
		if r.alike(chain, slot) {
			b.Compared++
		}
		b.MostLag = max(b.MostLag, t.lag(slot))
	}
	return b
}

// alike says whether the control had the same trouble at some time. With one operator it has, unless the machine is
// overloaded. A set has other processes and links than the control, so its blocks count only while it is not disturbed.
func (r *Record) alike(chain uint64, at time.Time) bool {
	if r.overloaded(at) {
		return false
	}
	return r.Schedule.Operators == 1 || !r.disturbed(chain, at, at)
}

func (r *Record) fewerBlocks() (v violations) {
	for _, chain := range r.Schedule.PromisedChains() {
		ours := r.Ours.timeline(chain, r.Schedule.Operators)
		control := r.Control.timeline(chain, 1)
		punctual := func(t timeline) (due, onTime int) {
			for _, slot := range r.slots(t, chain) {
				if r.alike(chain, slot) {
					due++
					if t.onTime(slot, r.Schedule.Paced(Punctual)) {
						onTime++
					}
				}
			}
			return due, onTime
		}
		due, got := punctual(ours)
		_, want := punctual(control)
		margin := due*MarginPercent/100 + int(time.Duration(len(r.Faults))*r.Schedule.Paced(MarginPerFault)/r.blockTime(chain))
		if got+margin < want {
			v.add(FewerBlocks, "chain %d: %d of %d blocks were on time, and %d of the control's; the margin is %d", chain, got, due, want, margin)
		}
		for at := r.Began; at.Before(r.Ended.Add(r.Schedule.Paced(aftermath))) && at.Add(r.Schedule.Paced(MarginBehind)).Before(r.Read); at = at.Add(time.Second) {
			then := at.Add(r.Schedule.Paced(MarginBehind))
			theirs := at.Add(-control.lag(at) - r.blockTime(chain)) // a fault that stops both may fall between their blocks
			if ours.reached(then).Before(theirs.Truncate(time.Second)) && r.alike(chain, at) && r.alike(chain, then) {
				v.add(FewerBlocks, "chain %d: at %s our head was %v old, and short of where the control had been %v before",
					chain, r.clock(then), ours.lag(then).Round(time.Second), r.Schedule.Paced(MarginBehind))
				break
			}
		}
	}
	return v
}
