// Package readiness tallies which chains the operators say they can build on.
package readiness

import (
	"maps"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Tally has each operator's newest report. The votes of one commit are not enough to go by: a commit needs only a bare
// quorum, in which a single operator could keep a chain out. The zero value is empty.
type Tally[ID comparable] struct {
	reports map[ID]report
}

type report struct {
	height uint64
	chains []sequence.ChainID
}

// lifetime is for how many heights a report counts. A distant operator's votes may never come in time.
const lifetime = 32

// Heard notes the chains in an operator's vote at a height. Each is listed once.
func (t *Tally[ID]) Heard(operator ID, height uint64, chains []sequence.ChainID) {
	if t.reports == nil {
		t.reports = map[ID]report{}
	}
	if height >= t.reports[operator].height {
		t.reports[operator] = report{height, chains}
	}
}

// Voter is an operator of the set.
type Voter[ID comparable] struct {
	ID    ID
	Power int64
	Gone  bool // it is known to be offline
}

// Quorum returns the chains, ascending, for which more than two thirds of the power may vote after a height; nil if
// nobody has reported. An operator without a recent report counts as ready: a wrong guess costs a few rounds, while the
// opposite one would stop a healthy chain.
func (t *Tally[ID]) Quorum(height uint64, voters []Voter[ID]) []sequence.ChainID {
	maps.DeleteFunc(t.reports, func(_ ID, r report) bool { return r.height+lifetime < height })
	if len(t.reports) == 0 {
		return nil
	}
	var total, unknown int64
	power := map[sequence.ChainID]int64{}
	for _, v := range voters {
		total += v.Power
		r, reported := t.reports[v.ID]
		switch {
		case v.Gone && r.height < height: // a vote that has just come through other peers counts
		case !reported:
			unknown += v.Power
		default:
			for _, c := range r.chains {
				power[c] += v.Power
			}
		}
	}
	ready := []sequence.ChainID{}
	for _, c := range slices.Sorted(maps.Keys(power)) {
		if power[c]+unknown > total*2/3 { // the total is at most 2^60
			ready = append(ready, c)
		}
	}
	return ready
}
