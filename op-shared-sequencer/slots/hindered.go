package slots

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// hindered says whether what keeps this operator from leading with a decrypted bundle passes by itself: an engine is away, or the
// bundle or its chain is in doubt, perhaps for a stranger's transaction. To decline the bundle would end it when operators have read
// it, so from protocol version 2 on it waits, as if its chains had no blocks.
func (f *front) hindered(d *lane.Decrypted) bool {
	return f.mayWait() && (slices.Contains(f.doubted, d.Hash) || slices.ContainsFunc(d.Bundle.Chains(), func(id sequence.ChainID) bool {
		b := f.slot.block(id)
		return f.doubts.Bare(id) || b != nil && b.err != nil
	}))
}

func (f *front) mayWait() bool { return f.slot.rules.Agreed() }

// letsWait says whether a leader may have a bundle wait without an attempt. Without holds others could run ahead of it then, so this
// operator must be hindered too, unless it would let the leader decline anything.
func (f *front) letsWait(d *lane.Decrypted, stated sequence.Verdict, work lane.Work) bool {
	if work.Holds {
		return stated.Kind == sequence.NoRoom || stated.Kind == sequence.NoBlocks
	}
	if stated.Kind != sequence.NoBlocks || len(stated.Relays) > 0 || !f.mayWait() {
		return false
	}
	return f.hindered(d) || f.doubts.Lately(d.Hash) || work.Decline
}
