package sim

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// checkExecutions: an operator whose chains have a bundle calls it executed, and names the slot in which it ran last. Its certificate
// is found by that.
func (s *sim) checkExecutions(o *operator) {
	last := map[common.Hash]*agreedSlot{}
	for _, a := range s.check.slots {
		for _, sub := range a.subs {
			for run := range sub.Bundles() {
				last[run[0].Bundle] = a
			}
		}
	}
	for _, b := range s.traffic.bundles {
		a := last[b.hash]
		if a == nil || !s.hasBlocks(o, a, b.bundle.Chains()) {
			continue
		}
		st, err := o.lane.Status(b.hash)
		executed := st.State == bundlepool.Executed || st.State == bundlepool.Safe
		if slot := a.subs[0].Slot; err != nil || !executed || st.Slot != slot {
			s.fail("bundle %s has run in slot %d, and operator %d calls it %q in slot %d (%v)", b.hash, slot, o.index, st.State, st.Slot, err)
		}
		if st.Undone > 0 {
			s.count["bundles executed again after a reorg"]++
		}
	}
}

// hasBlocks says whether an operator has an agreed slot's blocks of some chains.
func (s *sim) hasBlocks(o *operator, a *agreedSlot, ids []sequence.ChainID) bool {
	for _, id := range ids {
		op := a.subs[0].Opening(id)
		if op.Chain != id || s.orphaned(a, id) || s.blockOn(o, id, op.ParentHash, a.subs[len(a.subs)-1]) == nil {
			return false
		}
	}
	return true
}
