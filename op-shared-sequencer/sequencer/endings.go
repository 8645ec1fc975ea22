package sequencer

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// commitEndings gives an agreed subblock to the pool. The ledger does not keep a slot that is given up, so the pool's file
// has to keep what that slot has ended or executed. verified and open may be nil.
func (s *Sequencer) commitEndings(in rotation.Committed, verified *slots.Candidate, open *slots.Slot) error {
	sub, how := in.Subblock, in.How
	if sub.Protocol() < protocol.V2 {
		return nil
	}
	by := bundlepool.Turn{Height: how.Height, Leader: how.Leader, Power: how.Power, Total: how.Total}
	if verified != nil && verified.Led() {
		by.Own = true
		by.Failed = verified.FailedBundles()
	}
	givesUp := sub.Index == 0 && open != nil
	if !s.bundles.Count(sub, by) && !givesUp {
		return nil
	}
	if err := s.slots.SaveBundles(); err != nil {
		return fmt.Errorf("saving the endings of bundles: %w", err)
	}
	s.bundles.Announce()
	return nil
}
