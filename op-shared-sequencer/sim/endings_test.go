package sim

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// If each operator ends bundles by itself, another one runs what a sender was told has failed.
func TestSeedsFindRunAfterEnd(t *testing.T) {
	for seed := int64(families); seed < 2*families; seed++ { // these begin at the newest version
		s := newSim(seed, nil)
		s.without.endings = true
		if err := s.run(); err != nil && strings.Contains(err.Error(), "runs after operator") {
			t.Log(err)
			_, err = Run(seed, nil)
			require.NoError(t, err, "with agreed endings")
			return
		}
	}
	t.Fatal("no seed finds it")
}
