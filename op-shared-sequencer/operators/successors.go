package operators

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// A bond's holder can move it to new keys. The old ones vote until a node with the new ones has claimed the seat, and one
// boundary exchanges them. So the set never has power that no running node can use.

// predecessor returns the seat that an operator is to take over, or nil.
func (r *roster) predecessor(operator common.Address) *Seat {
	at := slices.IndexFunc(r.Seats, func(s Seat) bool { return s.Successor == operator })
	if at < 0 || operator == (common.Address{}) {
		return nil
	}
	return &r.Seats[at]
}

// takeSuccession does what an operator's entry means for successors. It says whether that is all the entry means.
func (s *Set) takeSuccession(o Operator) bool {
	if s.params.RegistryVersion != protocol.RegistryV2 {
		return false
	}
	before, successor := s.roster.predecessor(o.Address), common.BytesToAddress(o.ConsensusKey[:])
	if o.Power > 0 || successor == (common.Address{}) {
		if before != nil { // the bond is the same
			before.Power = min(before.Power, o.Power)
			before.Granted = min(before.Granted, o.Power)
		}
		return false
	}
	if before != nil { // the holder has replaced keys that never got the seat
		before.Successor = successor
		return false // with two predecessors, one would outlast the bond
	}
	at, known := s.roster.seat(o.Address)
	if !known || !s.holdsPlace(o.Address) {
		return false
	}
	s.roster.Seats[at].Successor = successor
	return true
}

// holdsPlace says whether a successor inherits anything from an operator: its power, or its bar.
func (s *Set) holdsPlace(operator common.Address) bool {
	_, seated := s.indexOf(operator)
	return seated || s.barred(operator)
}

func (seat *Seat) retire() {
	seat.Power = 0
	seat.Granted = 0
	seat.Successor = common.Address{}
}

// retireAbsent lets successors that inherit nothing join as anybody does.
func (s *Set) retireAbsent() {
	for i := range s.roster.Seats {
		if seat := &s.roster.Seats[i]; seat.Successor != (common.Address{}) && !s.holdsPlace(seat.Address) {
			seat.retire()
		}
	}
}

// succeed gives one operator's place to its successor, and returns the changes.
func (s *Set) succeed() []Change {
	for i := range s.roster.Seats {
		seat := &s.roster.Seats[i]
		old, seated := s.Operator(seat.Address)
		at, known := s.roster.seat(seat.Successor)
		holdsPower := seated && seat.Granted != 0
		successorReady := known && s.roster.Seats[at].Granted != 0
		if !holdsPower || !successorReady {
			continue
		}
		if seat.Since > 0 && s.slot < seat.Since+daySeconds { // or no approvals could catch up with an operator, to remove it
			continue
		}
		next := s.roster.Seats[at].Operator
		next.Power = old.Power
		if slices.ContainsFunc(s.operators, func(o Operator) bool {
			return o.Address == next.Address || o.ConsensusKey == next.ConsensusKey || (o.Name == next.Name && o != old)
		}) {
			continue
		}
		changes := []Change{{Kind: RemoveOperator, Operator: Operator{Address: old.Address}}, {Kind: AddOperator, Operator: next}}
		s.putInForce(&changes[0])
		s.putInForce(&changes[1])
		s.pace = s.pace.renamed(old.Address, next.Address)
		seat.retire()
		s.roster.Seats[at].Since = s.slot
		return changes
	}
	return nil
}
