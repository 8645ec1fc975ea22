package sim

import (
	"math"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// amendment is the part of a plan that takes the set to a later protocol version.
type amendment struct {
	after     uint64 // the height from which on the first sealed slot brings it into force; 0: the set begins with it
	subblocks int
	version   uint64 // 0: the newest
}

// never is the amendment of a set that stays at version 1.
var never = amendment{after: math.MaxUint64}

// drawAmendment has a third of each family's seeds stay at version 1, a third begin at the newest, and a third change
// over in the storm, to another number of subblocks: some of them to version 2. It takes nothing from the generator, so that a test can run a seed
// at another version.
func (s *sim) drawAmendment() amendment {
	n := uint64(s.seed / families)
	switch n % 3 {
	case 0:
		return never
	case 1:
		return amendment{subblocks: s.plan.subblocks}
	}
	a := amendment{after: 1 + n/3%8*uint64(s.plan.subblocks), subblocks: []int{1, 2, 3}[uint64(s.seed)%3]}
	if n/3%3 == 1 {
		a.version = protocol.V2
	}
	return a
}

// signsStatements says whether the set leaves version 1. Then snapshots and steps of clocks could cost a bond.
func (p *plan) signsStatements() bool { return p.amendment != never }
