package operators

import "slices"

// targets returns the seats with the power that the set moves each to now. From protocol version 3 on, it holds back entries and
// claims that would make one operator too strong. Lowering the strong one instead would hand the set to whoever splits a small bond.
func (s *Set) targets() []Seat {
	if !s.hasBars() {
		return s.roster.Seats
	}
	r := s.roster.clone()
	for _, o := range s.operators { // founders without a bond stay as they are, unless they are barred
		if at, ok := r.seat(o.Address); !ok {
			r.Seats = slices.Insert(r.Seats, at, Seat{Operator: o, Granted: o.Power})
			if s.barred(o.Address) {
				r.Seats[at].Granted = 0
			}
		}
	}
	for i, seat := range r.Seats {
		if s.roster.predecessor(seat.Address) != nil { // it gets that one's power, all at once
			r.Seats[i].Granted = 0
		}
	}
	var m moves
	for _, seat := range r.Seats {
		if now, _ := s.Operator(seat.Address); seat.Granted > 0 { // nothing holds back who leaves
			m = append(m, move{now.Power, seat.Granted})
		}
	}
	ceiling, floor := m.bounds()
	for i := range r.Seats {
		if seat := &r.Seats[i]; seat.Granted > 0 {
			now, _ := s.Operator(seat.Address)
			seat.Granted = move{now.Power, seat.Granted}.within(ceiling, floor)
		}
	}
	return r.Seats
}

// move is an operator's way from its power to that of its bond.
type move struct{ from, to uint64 }

// within returns how far it goes if nobody rises above ceiling, or falls below floor.
func (m move) within(ceiling, floor uint64) uint64 {
	if m.to > m.from {
		return min(m.to, max(m.from, ceiling))
	}
	return max(m.to, min(m.from, floor))
}

type moves []move

// bounds returns those within which the moves are safe: first the ceiling is raised, then the floor is lowered.
func (ms moves) bounds() (ceiling, floor uint64) {
	if ms.safe(MaxBondedPower, 0) {
		return MaxBondedPower, 0
	}
	ceiling = farthest(MaxBondedPower, func(c uint64) bool { return ms.safe(c, MaxTotalPower) })
	return ceiling, MaxTotalPower - farthest(MaxTotalPower, func(d uint64) bool { return ms.safe(ceiling, MaxTotalPower-d) })
}

// farthest bisects for the last number up to most for which ok holds. It holds for 0.
func farthest(most uint64, ok func(uint64) bool) (least uint64) {
	for least < most {
		if middle := most - (most-least)/2; ok(middle) {
			least = middle
		} else {
			most = middle - 1
		}
	}
	return least
}

// safe says that whoever ends up with a third, and so can halt the set, gains no power, and that no other loses any.
// Fewer than four cannot avoid a third: there it takes a quorum.
func (ms moves) safe(ceiling, floor uint64) bool {
	var after, lost uint64
	for _, m := range ms {
		lost += m.from - min(m.from, m.within(ceiling, floor))
		after += m.within(ceiling, floor)
	}
	return len(ms) == 1 || !slices.ContainsFunc(ms, func(m move) bool {
		power := m.within(ceiling, floor)
		strong := 3*power >= after
		if len(ms) < 4 {
			strong = 3*power > 2*after
		}
		return strong && (power > m.from || lost > m.from-power)
	})
}
