package sequencer

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// endings is a pool whose bundles end by agreement; *bundlepool.Pool is one.
type endings interface {
	ShareEndings()
	Endings(in bundlepool.Listing) []sequence.Ending
	Count(sub *sequence.Subblock, by bundlepool.Turn) (save bool)
	Announce()
	Recall(subblocks []*sequence.Subblock)
}

// heightRecaller is apart from endings, which a program's own pool may implement.
type heightRecaller interface {
	RecallAt(end uint64, subblocks []*sequence.Subblock)
}

var _ heightRecaller = (*bundlepool.Pool)(nil)

// commitEndings gives an agreed subblock to the pool. The ledger does not keep a slot that is given up, so the pool's file
// has to keep what that slot has ended or executed. verified and open may be nil.
func (s *Sequencer) commitEndings(in rotation.Committed, verified *slots.Candidate, open *slots.Slot) error {
	sub, how := in.Subblock, in.How
	if s.endings == nil || sub.Protocol() < protocol.V2 {
		return nil
	}
	by := bundlepool.Turn{Height: how.Height, Leader: how.Leader, Power: how.Power, Total: how.Total}
	if verified != nil && verified.Led() {
		by.Own = true
		by.Failed = verified.FailedBundles()
	}
	givesUp := sub.Index == 0 && open != nil
	if !s.endings.Count(sub, by) && !givesUp {
		return nil
	}
	if err := s.slots.SaveBundles(); err != nil {
		return fmt.Errorf("saving the endings of bundles: %w", err)
	}
	s.endings.Announce()
	return nil
}
