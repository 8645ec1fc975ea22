package sim

import (
	"math"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// amendment is the part of a plan that takes the set to the newest protocol version.
type amendment struct {
	after     uint64 // the height from which on the first sealed slot brings it into force; 0: the set begins with it
	subblocks int
}

// never is the amendment of a set that stays at version 1.
var never = amendment{after: math.MaxUint64}

// drawAmendment has a third of each family's seeds stay at version 1, a third begin at the newest, and a third change
// over in the storm, to another number of subblocks. It takes nothing from the generator, so that a test can run a seed
// at another version.
func (s *sim) drawAmendment() amendment {
	n := uint64(s.seed / families)
	switch n % 3 {
	case 0:
		return never
	case 1:
		return amendment{subblocks: s.plan.subblocks}
	}
	return amendment{after: 1 + n/3%8*uint64(s.plan.subblocks), subblocks: []int{1, 2, 3}[uint64(s.seed)%3]}
}

// setParams gives the core the parameters that are in force after a height that seals a slot.
func (o *operator) setParams(height uint64) {
	plan := &o.s.plan
	if height < plan.amendment.after || o.seq.Rules().Agreed() {
		return
	}
	if height > 0 {
		o.s.count["amendments followed"]++
	}
	limits := plan.sizes.limits
	p := protocol.Params{
		Version: protocol.Newest, Subblocks: uint64(plan.amendment.subblocks), Followers: true, Refunds: protocol.RefundsBackrun, Encrypted: plan.lane.on,
		SubblockBytes: uint64(limits.Subblock.Bytes), SubblockItems: uint64(limits.Subblock.Items), SlotBytes: uint64(limits.SlotBytes),
	}
	if err := o.seq.SetParams(p); err != nil {
		o.s.fail("operator %d: %v", o.index, err)
	}
}
