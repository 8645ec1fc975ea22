package backlog

import (
	"cmp"
	"slices"
)

// span has the block numbers from its first element to its second, both included.
type span [2]uint64

// spans is a set of block numbers: ascending spans with gaps between them.
type spans []span

// add ignores a span that ends before it begins.
func (s *spans) add(from, to uint64) {
	if from > to {
		return
	}
	first, _ := slices.BinarySearchFunc(*s, from, func(x span, n uint64) int { return cmp.Compare(x[1]+1, n) })
	end := first
	for ; end < len(*s) && (*s)[end][0] <= to+1; end++ {
		from = min(from, (*s)[end][0])
		to = max(to, (*s)[end][1])
	}
	*s = slices.Replace(*s, first, end, span{from, to})
}

func (s *spans) addAll(other spans) {
	for _, x := range other {
		s.add(x[0], x[1])
	}
}

// clip removes what is outside of a span.
func (s *spans) clip(from, to uint64) {
	for i, x := range *s {
		(*s)[i] = span{max(x[0], from), min(x[1], to)}
	}
	*s = slices.DeleteFunc(*s, func(x span) bool { return x[0] > x[1] })
}

// take removes up to n of the highest numbers, and returns them, descending.
func (s *spans) take(n int) (numbers []uint64) {
	for len(numbers) < n && len(*s) > 0 {
		last := &(*s)[len(*s)-1]
		numbers = append(numbers, last[1])
		if last[0] == last[1] {
			*s = (*s)[:len(*s)-1]
		} else {
			last[1]--
		}
	}
	return numbers
}
