package backlog

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// Spans behave as a set of numbers.
func TestSpans(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s spans
		model := map[uint64]bool{}
		number := rapid.Uint64Range(0, 40)
		descending := func() []uint64 {
			all := slices.Sorted(maps.Keys(model))
			slices.Reverse(all)
			return all
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				from, to := number.Draw(t, "from"), number.Draw(t, "to")
				s.add(from, to)
				for n := from; n <= to; n++ {
					model[n] = true
				}
			},
			"clip": func(t *rapid.T) {
				from, to := number.Draw(t, "from"), number.Draw(t, "to")
				s.clip(from, to)
				maps.DeleteFunc(model, func(n uint64, _ bool) bool { return n < from || n > to })
			},
			"take": func(t *rapid.T) {
				want := descending()[:min(3, len(model))]
				require.True(t, slices.Equal(want, s.take(3)))
				for _, n := range want {
					delete(model, n)
				}
			},
			"": func(t *rapid.T) {
				for i := 1; i < len(s); i++ {
					require.Greater(t, s[i][0], s[i-1][1]+1)
				}
				all := slices.Clone(s)
				require.True(t, slices.Equal(descending(), all.take(100)))
			},
		})
	})
}
