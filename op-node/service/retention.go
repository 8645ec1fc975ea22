package service

import (
	"context"
	"iter"
	"slices"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// computeEvery is the number of calls for which height computes its answer once, as that reads a record of
// the ledger. An older answer only keeps more than necessary.
const computeEvery = 5

// retention computes which heights the rotation has to keep: those of slots that are not safe on L1,
// which other operators cannot obtain from anywhere else. Not for concurrent use.
type retention struct {
	log   log.Logger
	safe  func() (sequence.Slot, bool)
	slots func(from sequence.Slot) iter.Seq2[*ledger.Record, error]
	// heightOf reads from an agreement the height that its slot ends with.
	heightOf func(agreement []byte) (uint64, error)

	asked int
	from  uint64 // the last result
}

// height returns the lowest height that is needed, 0 if all are.
func (r *retention) height() uint64 {
	r.asked++
	if r.asked%computeEvery != 1 {
		return r.from
	}
	safe, ok := r.safe()
	if !ok {
		return r.from // is still right, unless L1 reorganises hours back
	}
	from, err := r.firstOf(safe)
	if err != nil {
		r.log.Warn("Heights that are safe on L1 are not known, older ones are kept", "safe", safe, "err", err)
		return r.from
	}
	r.from = from
	return r.from
}

// firstOf returns the height with which a slot begins, or the next slot that the ledger has.
// The ledger has a slot more than once if it was agreed again after an L1 reorg.
func (r *retention) firstOf(slot sequence.Slot) (uint64, error) {
	for record, err := range r.slots(slot) {
		if err != nil {
			return 0, err
		}
		if len(record.Agreement) == 0 { // the operator was alone then
			return 0, nil
		}
		last, err := r.heightOf(record.Agreement)
		if err != nil {
			return 0, err
		}
		return last - min(last, uint64(len(record.Subblocks)-1)), nil
	}
	return r.from, nil // the ledger does not have the slot yet: this operator is behind the others
}

func heightOf(agreement []byte) (uint64, error) {
	a, err := cometbft.DecodeAgreement(agreement)
	if err != nil {
		return 0, err
	}
	return a.Height, nil
}

// departedFor is how long the ledger keeps the blocks of a chain that is no longer sequenced here, in seconds.
// It is far beyond the sequencing window: by then a block is on L1, or void.
const departedFor = 2 * 24 * 60 * 60

// departedStep is how many seconds of its blocks are released at a time, as each time costs a synced write.
const departedStep = 256

// pruneDeparted releases the blocks of such chains. No driver reports their safe heads, and the ledger deletes
// only from its front, so their last blocks would hold back all later slots for ever.
func pruneDeparted(ctx context.Context, l *ledger.Ledger, sequenced []sequence.ChainID, now sequence.Slot) error {
	before := now - min(now, departedFor)
	before -= before % departedStep
	for _, id := range l.Chains() {
		if slices.Contains(sequenced, id) {
			continue
		}
		if err := l.PruneBefore(ctx, id, before); err != nil {
			return err
		}
	}
	return nil
}
