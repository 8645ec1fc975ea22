package sim

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The simulation finds each halt when its safeguard is taken out, within the seeds that every run has.
func TestSeedsFindHalts(t *testing.T) {
	for name, tt := range map[string]struct {
		first   int64 // a seed that finds it; after a change of the simulation, a later one of its family
		without safeguards
	}{
		"a subblock that nobody accepts":    {sizesSeed + 13*families, safeguards{budget: true}},
		"a chain that operators dispute":    {discordSeed + 9*families, safeguards{isolation: true}},
		"max-safe-lag with a batcher away":  {discordSeed + 3*families, safeguards{localSafe: true}},
		"one dead engine, in a bare quorum": {discordSeed + 14*families, safeguards{lateVotes: true}},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := tt.first; seed < 2000; seed += families {
				s := newSim(seed, nil)
				s.without = tt.without
				s.plan.amendment = never
				if err := s.run(); err != nil && isLate(err) {
					t.Log(err)
					_, err = Run(seed, nil)
					require.NoError(t, err, "with the safeguard")
					return
				}
			}
			t.Fatal("no seed finds it")
		})
	}
}

func isLate(err error) bool { return strings.Contains(err.Error(), "is late") }
