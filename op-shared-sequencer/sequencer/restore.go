package sequencer

import (
	"cmp"
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/longtask"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// restoreSlots is how many slots before the one that a saved bundle pool knows the
// ledger is read from: after an L1 reorg slots are agreed again, at later places of it.
const restoreSlots = 64

// restoreUnsaved is after how many bundles from the ledger the pool is saved, which moves them out of memory.
const restoreUnsaved = 8192

// restoreBundles brings the bundle pool, which was saved some slots ago, in line with the
// ledger: what was executed since must not run again, and what was taken back must.
func (s *Sequencer) restoreBundles(ctx context.Context) error {
	for _, c := range s.attendance.Chains() {
		if head, _, ok := s.ledger.Head(c.ID); ok {
			s.bundles.Replaced(c.ID, head.Number+1)
		}
	}
	from := s.restoreFrom()
	last, _, _ := s.ledger.Last()
	step := longtask.Begin(ctx, s.log, "Reading agreed bundles from the ledger's slots")
	var first sequence.Slot
	unsaved := 0
	for r, err := range s.ledger.Slots(from) {
		if err != nil {
			return err
		}
		first = cmp.Or(first, r.Slot())
		if err := step(int(r.Slot()-first), int(last-first)); err != nil {
			return err
		}
		if unsaved >= restoreUnsaved {
			unsaved = 0
			if err := s.slots.SaveBundles(); err != nil {
				s.log.Warn("Bundles from the ledger stay in memory, as the pool cannot be saved", "err", err)
			}
		}
		if s.isValid(r) {
			unsaved += len(s.bundles.Agreed(r.Subblocks, nil))
		}
		if s.endHeight != nil {
			s.bundles.RecallAt(s.endHeight(r.Agreement), r.Subblocks)
		} else {
			s.bundles.Recall(r.Subblocks)
		}
	}
	return nil
}

// restoreFrom returns the first slot that the pool has to be told of. A pool without a file, as after a snapshot, has no
// bundle that may have run long ago. It needs those that can still lose their blocks, or be sent again.
func (s *Sequencer) restoreFrom() sequence.Slot {
	if saved := s.bundles.Slot(); saved > 0 || s.finalSlot == nil {
		return saved - min(saved, restoreSlots)
	}
	final, _, _ := s.ledger.Last()
	for _, c := range s.attendance.Chains() {
		if _, _, ok := s.ledger.Head(c.ID); ok {
			final = min(final, s.finalSlot(c.ID))
		}
	}
	return final - min(final, bundlepool.DefaultConfig().MaxAhead)
}

// finalizer is a ledger that knows which slots are final on L1; *ledger.Ledger is one.
type finalizer interface {
	FinalSlot(chain sequence.ChainID) sequence.Slot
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
	return s.lane.Restore(stored, s.view().Agreed)
}
