package bench

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSystemsAreMeasuredInTheSameSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := map[string]time.Duration{"quick": time.Second, "slow": 5 * time.Second}
		start := time.Now()
		begins := func(_ context.Context, s *system, _ []*sender) (figures, error) {
			if s.name == "broken" {
				return nil, errors.New("no block")
			}
			defer time.Sleep(takes[s.name])
			return figures{LightCPU: time.Since(start).Seconds()}, nil
		}
		var running []funded
		for _, name := range []string{"quick", "broken", "slow"} {
			running = append(running, funded{system: &system{name: name}})
		}
		c, r := Config{Out: io.Discard}, &Report{Figures: map[string]map[Figure]Values{}}
		require.ErrorContains(t, c.measure(t.Context(), r, running, []measurement{begins, begins}), "broken: no block")
		require.Equal(t, map[string]map[Figure]Values{"quick": {LightCPU: {0, 5}}, "slow": {LightCPU: {0, 5}}}, r.Figures)
	})
}
