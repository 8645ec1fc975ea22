package sim

import (
	"bytes"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// statement is a height's, with the state that it was derived from.
type statement struct {
	from, state *certify.State
	digest      common.Hash
	stored      []byte // if the height seals a slot
}

// state derives the statement that the operator signs for a height, as rotation/cometbft does. Every operator has to
// derive the same, each time. That is more than the registry asks, which slashes two statements of one operator.
//
// Deriving is a pure function, so operators that have the very same state share the result. One that has restarted
// derives by itself, from its ledger, until it has sealed a slot again.
func (o *operator) state(d *decision, sub *sequence.Subblock) {
	if sub.Protocol() < protocol.V2 {
		return
	}
	s := o.s
	first := s.check.stated[d.height]
	own := first
	switch {
	case first == nil:
		s.count["statements"]++
		own = s.derive(o.stated, d, sub)
		s.check.stated[d.height] = own
	case first.from != o.stated:
		s.count["statements derived again"]++
		own = s.derive(o.stated, d, sub)
		if own.digest != first.digest {
			s.fail("operator %d signs a second statement for height %d: %+v, the first is %+v", o.index, d.height, own.state.Statement, first.state.Statement)
		}
		if sub.Last() && bytes.Equal(own.stored, first.stored) {
			own = first
		}
	}
	o.stated = own.state
	if sub.Last() && !s.without.statement {
		o.stored[d.height] = own.stored
	}
}

func (s *sim) derive(from *certify.State, d *decision, sub *sequence.Subblock) *statement {
	// Changes of the set come into force with a slot's last subblock.
	boundary := uint64(0)
	for _, slot := range s.check.slots {
		if slot.height < d.height {
			boundary = slot.height
		}
	}
	before := s.setAt(boundary)
	after := before
	if sub.Last() {
		after = s.setAt(d.height)
	}
	next := from.Next(d.height, &operators.SignedSubblock{Height: d.height, Subblock: sub}, before, after)
	// Simulated blocks carry no votes, so all count as having voted.
	next = next.WithStanding(from, after, certify.Turn{Leader: accounts()[d.value.leader].addr, Votes: next.Signers.Members})
	out := &statement{from: from, state: next, digest: next.Statement.Digest()}
	if sub.Last() {
		var err error
		if out.stored, err = next.Encode(); err != nil {
			s.fail("the statement of height %d: %v", d.height, err)
		}
	}
	return out
}

// setAt returns the set after a height that seals a slot. It has a registry.
func (s *sim) setAt(height uint64) *operators.Set {
	members := s.keyMembers(height)
	power := members[0].Power // it changes with the members
	if s.check.sets[power] == nil {
		g := &operators.Genesis{Time: epoch, Params: protocol.Params{Version: protocol.Newest, Registry: common.Address{1}}}
		for _, m := range members {
			g.Operators = append(g.Operators, operators.Operator{Address: m.Address, Power: m.Power})
		}
		s.check.sets[power] = operators.NewSet(g)
	}
	return s.check.sets[power]
}

// loadStatement reads the statement of the height that the ledger ends with.
func (o *operator) loadStatement(height uint64) {
	var err error
	if o.stated, err = certify.Decode(o.stored[height]); err != nil {
		o.s.fail("operator %d: height %d: %v", o.index, height, err)
	}
}
