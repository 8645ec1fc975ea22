package operators

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// maxBars is how many bars a set remembers.
const maxBars = 4 * MaxOperators

// bar keeps an operator from claiming a seat. Only sets with a registry have bars, from protocol version 3 on: in the others it
// takes a quorum to get in anyway.
type bar struct {
	Address common.Address
	// Upto is the height that carried the newest evidence against it. Older double votes have been dealt with, so nobody can
	// undo a readmission by sending them again.
	Upto   uint64
	Lifted bool
}

func (s *Set) barOf(operator common.Address) int {
	return slices.IndexFunc(s.bars, func(b bar) bool { return b.Address == operator })
}

func (s *Set) barred(operator common.Address) bool {
	at := s.barOf(operator)
	return at >= 0 && !s.bars[at].Lifted
}

func (s *Set) hasBars() bool { return s.hasRegistry() && s.params.Version >= protocol.V3 }

// Convict takes the evidence, agreed on at a height, that an operator has voted twice at another. From protocol version 3 on,
// a set with a registry bars it, and takes its power away at the next boundaries.
func (s *Set) Convict(operator common.Address, offence, height uint64) {
	if at := s.barOf(operator); s.hasBars() && (at < 0 || offence > s.bars[at].Upto) {
		s.bar(operator, height)
	}
}

// bar takes back what an operator was granted, and bars it if the set can.
func (s *Set) bar(operator common.Address, upto uint64) {
	if at, ok := s.roster.seat(operator); ok {
		s.roster.Seats[at].Granted = 0
		if next, ok := s.roster.seat(s.roster.Seats[at].Successor); ok {
			s.roster.Seats[next].Granted = 0
		}
	}
	if !s.hasBars() {
		return
	}
	at := s.barOf(operator)
	if at >= 0 {
		upto = max(upto, s.bars[at].Upto)
	} else if len(s.bars) == maxBars {
		at = max(0, slices.IndexFunc(s.bars, func(b bar) bool { return b.Lifted }))
	}
	if at >= 0 {
		s.bars = slices.Delete(s.bars, at, at+1)
	}
	s.bars = append(s.bars, bar{Address: operator, Upto: upto})
}

// checkBars says whether stored bars are those that a set can have.
func (s *Set) checkBars() error {
	for i, b := range s.bars {
		if i >= maxBars || s.barOf(b.Address) != i || s.params.Version < protocol.V3 {
			return fmt.Errorf("%w set: the bar of %s is there twice, one too many, or before protocol version 3", ErrMalformed, b.Address)
		}
	}
	return nil
}
