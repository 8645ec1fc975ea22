package sim

import (
	"bytes"
	"errors"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/participant"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
)

// derived is the state after a height, with the one that it was derived from.
type derived struct {
	from *agreed.State
	participant.Decided
}

// advance derives the state after a decision. Every operator has to derive the same, each time. That is more than the registry
// asks, which slashes two statements of one operator.
//
// Deriving is a pure function, so operators that have the very same state share the result. One that has restarted
// derives by itself, from its ledger, until it has sealed a slot again.
func (o *operator) advance(d *decision, b *agreed.Block) participant.Decided {
	s, from := o.s, o.part.State()
	first := s.check.derived[d.height]
	if first != nil && first.from == from {
		return first.Decided
	}
	var own participant.Decided
	var err error
	if own.After, own.Effects, err = from.Advance(b, agreed.Rules{}); err == nil && b.Signed.Subblock.Last() {
		own.Agreement, err = own.After.Encode(nil)
	}
	if err := errors.Join(err, errors.Join(own.Refused...)); err != nil {
		s.fail("operator %d: height %d: %v", o.index, d.height, err)
	}
	stated := own.After.Stated
	if first == nil {
		s.check.derived[d.height] = &derived{from, own}
		if stated != nil {
			s.count["statements"]++
			s.checkHistory(from.Stated, stated)
		}
		return own
	}
	if stated != nil {
		s.count["statements derived again"]++
		if was := first.After.Stated.Statement; stated.Statement.Digest() != was.Digest() {
			s.fail("operator %d signs a second statement for height %d: %+v, the first is %+v", o.index, d.height, stated.Statement, was)
		}
	}
	if own.After.Hash != first.After.Hash || !bytes.Equal(own.Agreement, first.Agreement) {
		s.fail("operator %d derives another state for height %d", o.index, d.height)
	}
	if own.Agreement != nil {
		return first.Decided
	}
	return own
}

// checkHistory compares a statement with the one before it, by the other rules that a second registry slashes for. Those
// carry over to any two heights.
func (s *sim) checkHistory(before, after *certify.State) {
	if before == nil {
		return
	}
	was, is := &before.Statement, &after.Statement
	if was.Next != is.Signers || after.Signers.Epoch < before.Signers.Epoch || was.HandsOver() != (after.Signers.Epoch > before.Signers.Epoch) {
		s.fail("height %d is signed in epoch %d, after %+v of epoch %d", is.Height, after.Signers.Epoch, was, before.Signers.Epoch)
	}
	then, timed := stamp.Time(was.Extension)
	if now, _ := stamp.Time(is.Extension); now < then {
		s.fail("height %d has the time %d, and the one before %d", is.Height, now, then)
	}
	if timed && is.Slot < was.Slot {
		s.count["statements with a time whose slot goes back"]++
	}
}

// resume returns the state that the operator's ledger ends with, which must have been decided.
func (o *operator) resume() *agreed.State {
	agreement := o.seq.Agreed()
	if agreement == nil {
		return o.s.first
	}
	state, err := agreed.Resume(o.s.genesis, agreement)
	if err != nil {
		o.s.fail("operator %d: the ledger's agreement: %v", o.index, err)
	}
	if was := o.s.check.derived[state.Height]; state.Height > uint64(len(o.disk.decided)) || !bytes.Equal(was.Agreement, agreement) {
		o.s.fail("operator %d: the ledger ends with height %d, hash %s, which was not decided", o.index, state.Height, state.Hash)
	}
	if o.s.without.statement {
		state.Stated = nil
	}
	return state
}
