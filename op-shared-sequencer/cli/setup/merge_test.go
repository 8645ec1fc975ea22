package setup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMergeLosesNoChange(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	draw := func() (list []string) {
		for _, i := range rng.Perm(4)[:rng.IntN(5)] {
			list = append(list, fmt.Sprintf("%d=%d", i, rng.IntN(3)))
		}
		return list
	}
	for range 2000 {
		base := draw()
		edited := draw()
		fresh := draw()
		merged, conflicts := mergeItems(base, edited, fresh)
		for _, item := range slices.Concat(base, edited, fresh) {
			has := func(list []string) bool { return slices.Contains(list, item) }
			want := has(fresh)
			if has(edited) != has(base) || slices.Contains(conflicts, item[:1]) {
				want = has(edited)
			}
			require.Equal(t, want, has(merged), "%s of %v %v %v", item, base, edited, fresh)
		}
		again, conflicts := mergeItems(fresh, merged, fresh)
		require.Equal(t, merged, again)
		require.Empty(t, conflicts)
	}
}
