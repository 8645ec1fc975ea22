package sequencer

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
)

// restoreSlots is how many slots before the one that a saved bundle pool knows the
// ledger is read from: after an L1 reorg slots are agreed again, at later places of it.
const restoreSlots = 64

// restoreBundles brings the bundle pool, which was saved some slots ago, in line with the
// ledger: what was executed since must not run again, and what was taken back must.
func (s *Sequencer) restoreBundles() error {
	for _, c := range s.attendance.chains {
		if head, _, ok := s.ledger.Head(c.ID); ok {
			s.bundles.Replaced(c.ID, head.Number+1)
		}
	}
	from := s.bundles.Slot()
	for r, err := range s.ledger.Slots(from - min(from, restoreSlots)) {
		if err != nil {
			return err
		}
		if s.isValid(r) {
			s.bundles.Agreed(r.Subblocks, nil)
		}
		if pool, ok := s.endings.(heightRecaller); ok && s.endHeight != nil {
			pool.RecallAt(s.endHeight(r.Agreement), r.Subblocks)
		} else if s.endings != nil {
			s.endings.Recall(r.Subblocks)
		}
	}
	return nil
}

// isValid says whether all blocks of an agreed slot are still in their chains.
func (s *Sequencer) isValid(r *ledger.Record) bool {
	for id, env := range r.Payloads {
		p := env.ExecutionPayload
		if at, ok := s.ledger.Ancestor(id, uint64(p.BlockNumber)); !ok || at.Hash != p.BlockHash {
			return false
		}
	}
	return true
}

func (s *Sequencer) restoreLane() error {
	stored, err := s.ledger.Lane()
	if err != nil {
		return err
	}
	return s.lane.Restore(stored, s.lastCommitted)
}
