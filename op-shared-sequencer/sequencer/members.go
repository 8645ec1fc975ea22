package sequencer

import (
	"fmt"
	"slices"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Status says how each chain is doing, ascending by chain. It waits for no client.
func (s *Sequencer) Status() []chains.Status { return s.attendance.Status() }

// Ready names the chains that can be built on here.
func (s *Sequencer) Ready() []sequence.ChainID {
	out := []sequence.ChainID{}
	for _, p := range s.attendance.Buildable() {
		out = append(out, p.ID)
	}
	return out
}

// SetChains names the chains that take part from the next slot on.
func (s *Sequencer) SetChains(members []sequence.ChainID) error {
	for _, c := range s.attendance.Chains() {
		is := slices.Contains(members, c.ID)
		if c.Member.Swap(is) != is {
			s.log.Info("Chain of the set", "chain", c.ID, "member", is)
		}
	}
	for _, id := range members {
		if s.attendance.Chain(id) == nil {
			return fmt.Errorf("chain %s takes part in the set, and this operator is not configured for it: "+
				"it cannot verify the chain's blocks until it is", id)
		}
	}
	return nil
}

// LastSlot is the slot that was agreed last, 0 if there was none.
func (s *Sequencer) LastSlot() sequence.Slot {
	slot, _, _ := s.ledger.Last()
	return slot
}

// SafeSlot is the newest slot whose blocks are cross-safe on every chain of the set: what
// was agreed up to it can be made again from L1. False while a chain's driver has not said
// which of its blocks are.
func (s *Sequencer) SafeSlot() (slot sequence.Slot, ok bool) {
	for _, c := range s.attendance.Chains() {
		if !c.Member.Load() {
			continue
		}
		d := c.Driver()
		if d == nil {
			return 0, false
		}
		safe := d.Safe()
		if safe == (eth.L2BlockRef{}) {
			return 0, false
		}
		if !ok || sequence.Slot(safe.Time) < slot {
			slot, ok = sequence.Slot(safe.Time), true
		}
	}
	return slot, ok
}
