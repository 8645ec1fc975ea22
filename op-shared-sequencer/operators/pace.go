package operators

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
)

const daySeconds = 24 * 60 * 60

// pace keeps a registry from handing the set to others before its chains can opt out. It also compares with the start of the
// day before, or a third could move just before midnight and another just after. Its slices are never changed.
type pace struct {
	Day              uint64
	Today, Yesterday []holding
}

type holding struct {
	Address common.Address
	Power   uint64
}

func (s *Set) holdings() (out []holding) {
	for _, o := range s.operators {
		out = append(out, holding{o.Address, o.Power})
	}
	return out
}

// beginDay notes the powers if the boundary is the first of a day.
func (s *Set) beginDay() {
	day, was := uint64(s.slot)/daySeconds, s.pace
	if !s.hasBars() || (was.Today != nil && was.Day == day) {
		return
	}
	s.pace = pace{Day: day, Today: s.holdings(), Yesterday: s.holdings()}
	if was.Today != nil && was.Day+1 == day {
		s.pace.Yesterday = was.Today
	}
}

// near says whether more than two thirds of the set are in the same hands as then. It compares shares, so that all operators
// can raise their bonds together.
func (s *Set) near(then []holding) bool {
	var totalThen uint64
	for _, h := range then {
		totalThen += h.Power
	}
	times := func(a, b uint64) *big.Int {
		return new(big.Int).Mul(new(big.Int).SetUint64(a), new(big.Int).SetUint64(b))
	}
	total, same := s.TotalPower(), new(big.Int)
	for _, h := range then {
		o, _ := s.Operator(h.Address)
		same.Add(same, slices.MinFunc([]*big.Int{times(3*h.Power, total), times(3*o.Power, totalThen)}, (*big.Int).Cmp))
	}
	return same.Cmp(times(2*total, totalThen)) > 0
}

// maxRounding is more units of power than it takes to undo a rounding.
const maxRounding = 16

// canRest says whether the set is near, and is not left for the day with an operator that rounding has raised to a third. It
// changes the set.
func (s *Set) canRest(targets []Seat, p pace) bool {
	raised := func(o Operator) bool {
		return 3*o.Power >= s.TotalPower() && !slices.ContainsFunc(p.Yesterday, func(h holding) bool { return h.Address == o.Address && h.Power >= o.Power })
	}
	for i := 0; s.near(p.Today) && s.near(p.Yesterday); i++ {
		if i == maxRounding || !slices.ContainsFunc(s.operators, raised) || len(s.move(targets, 1)) == 0 {
			return true
		}
	}
	return false
}

// moveAtPace moves as far as the day allows. It holds back those who leave too: in a full registry, larger bonds can make them.
func (s *Set) moveAtPace(targets []Seat, movable uint64) []Change {
	if !s.hasBars() || len(s.steps(targets, movable)) == 0 {
		return s.move(targets, movable)
	}
	staysNear := func(by uint64) bool {
		trial := &Set{operators: slices.Clone(s.operators), params: s.params}
		trial.move(targets, by)
		return trial.canRest(targets, s.pace)
	}
	by := movable
	if !staysNear(by) {
		by = farthest(movable, staysNear)
	}
	inForce := s.move(targets, by)
	if len(inForce) == 0 && slices.Equal(s.holdings(), s.pace.Today) && slices.Equal(s.pace.Today, s.pace.Yesterday) { // every change of the smallest sets is a third
		inForce = s.move(targets, 1)
	}
	if len(inForce) == 0 {
		inForce = s.move(slices.DeleteFunc(slices.Clone(targets), func(seat Seat) bool { return !s.barred(seat.Address) }), movable)
	}
	return inForce
}

// renamed returns the pace with an operator's power under its successor's address.
func (p pace) renamed(from, to common.Address) pace {
	for _, list := range []*[]holding{&p.Today, &p.Yesterday} {
		at := slices.IndexFunc(*list, func(h holding) bool { return h.Address == from })
		if at < 0 {
			continue
		}
		power := (*list)[at].Power
		*list = slices.Delete(slices.Clone(*list), at, at+1)
		at, has := slices.BinarySearchFunc(*list, to, func(h holding, a common.Address) int { return h.Address.Cmp(a) })
		if !has {
			*list = slices.Insert(*list, at, holding{Address: to})
		}
		(*list)[at].Power += power
	}
	return p
}

// checkPace says whether a stored pace is one that a set can have.
func (s *Set) checkPace() error {
	p := s.pace
	if p.Today == nil {
		return nil
	}
	for _, list := range [][]holding{p.Today, p.Yesterday} {
		valid := s.hasBars() && len(list) > 0 && len(list) <= MaxOperators
		left := MaxTotalPower
		for i, h := range list {
			powerFits := h.Power > 0 && h.Power <= left
			ascending := i == 0 || list[i-1].Address.Cmp(h.Address) < 0
			valid = valid && powerFits && ascending
			left -= h.Power
		}
		if !valid {
			return fmt.Errorf("%w set: the powers of day %d are invalid, or it has no registry or is before protocol version 3", ErrMalformed, p.Day)
		}
	}
	return nil
}
