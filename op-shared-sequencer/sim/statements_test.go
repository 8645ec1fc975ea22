package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The simulation notices both things that the registry slashes. TestSim runs these seeds with the safeguards.
func TestSeedsFindEvidence(t *testing.T) {
	for _, test := range []struct {
		seed    int64
		without safeguards
		want    string
	}{
		{4, safeguards{signState: true}, "signed two subblocks"},
		{17, safeguards{statement: true}, "signs a second statement"},
	} {
		s := newSim(test.seed, nil)
		s.without = test.without
		require.ErrorContains(t, s.run(), test.want, "seed %d", test.seed)
	}
}
