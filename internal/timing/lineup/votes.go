package lineup

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Voter identifies an operator.
type Voter = [20]byte

// Report is what the votes have told of an operator.
type Report struct {
	Voter Voter
	Name  string
	Power int64 // all together have at most 2^60
	Self  bool
	Gone  bool // it is known to be offline
	// Chains is the list in its newest precommit. Unless that is Known, it counts as having all: a wrong guess costs a few
	// rounds, while the opposite one would stop a healthy chain.
	Chains []sequence.ChainID
	Known  bool
	Fresh  bool // that precommit is for the newest subblock
}

func (r *Report) lists(id sequence.ChainID) bool {
	return !r.Gone && (!r.Known || slices.Contains(r.Chains, id))
}

// Round says how a round has ended.
type Round struct {
	Leader   Voter
	Agreed   bool
	Prevotes map[Voter]bool     // true for a block, false for none
	Lost     *sequence.Subblock // that was proposed in vain, if this operator has seen one
	Own      bool               // this operator has proposed it
}

// Listener is a machine that learns each operator's votes, and not only their Quorum.
type Listener interface {
	// Hear has all operators of the next height.
	Hear(reports []Report)
	// Ended comes before the next round's Propose or Verify, or before Commit. excused says that a lost round is no missed
	// turn of its leader.
	Ended(r Round) (excused bool)
}

// Quorum returns the chains, ascending, that more than two thirds of the power list; nil if no list is known.
func Quorum(reports []Report) []sequence.ChainID {
	if !slices.ContainsFunc(reports, func(r Report) bool { return r.Known }) {
		return nil
	}
	all := []sequence.ChainID{}
	for i := range reports {
		all = append(all, reports[i].Chains...)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(id sequence.ChainID) bool {
		var power, total int64
		for i := range reports {
			total += reports[i].Power
			if reports[i].lists(id) {
				power += reports[i].Power
			}
		}
		return 3*power <= 2*total
	})
}
