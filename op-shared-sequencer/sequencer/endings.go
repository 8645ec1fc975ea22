package sequencer

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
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
// has to keep what that slot has ended or executed.
func (s *Sequencer) commitEndings(sub *sequence.Subblock, hash common.Hash, how rotation.Agreed) error {
	if s.endings == nil || sub.Protocol() < protocol.V2 {
		return nil
	}
	s.mu.Lock()
	by := bundlepool.Turn{Height: how.Height, Leader: how.Leader, Power: how.Power, Total: how.Total}
	if c := s.candidate; c != nil && c.Hash == hash && c.Led() {
		by.Own = true
		by.Failed = c.FailedBundles()
	}
	givesUp := sub.Index == 0 && s.current != nil
	s.mu.Unlock()
	if !s.endings.Count(sub, by) && !givesUp {
		return nil
	}
	if err := s.slots.SaveBundles(); err != nil {
		return fmt.Errorf("saving the endings of bundles: %w", err)
	}
	s.endings.Announce()
	return nil
}
