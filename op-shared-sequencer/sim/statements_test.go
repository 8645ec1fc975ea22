package sim

import (
	"strings"
	"testing"
)

// The simulation notices both things that the registry slashes, within seeds that TestSim runs with the safeguards.
func TestSeedsFindEvidence(t *testing.T) {
	for _, test := range []struct {
		first   int64 // a seed that finds it; after a change of the simulation, a later one
		without safeguards
		want    string
	}{
		{93, safeguards{signState: true}, "signed two subblocks"},
		{17, safeguards{statement: true}, "signs a second statement"},
	} {
		t.Run(test.want, func(t *testing.T) {
			for seed := test.first; seed < 200; seed++ {
				s := newSim(seed, nil)
				s.without = test.without
				if err := s.run(); err != nil && strings.Contains(err.Error(), test.want) {
					t.Log(err)
					return
				}
			}
			t.Fatal("no seed finds it")
		})
	}
}
