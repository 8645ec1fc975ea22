package overload

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFailures(t *testing.T) {
	for want, change := range map[string]func(*Report){
		"":                           func(*Report) {},
		"1 of 900 accepted":          func(r *Report) { r.Lost = 1 },
		"set aside":                  func(r *Report) { r.Health.SetAside = true },
		"1 requests were refused":    func(r *Report) { r.Half.Refused = 1 },
		"2 requests were refused":    func(r *Report) { r.Half.Retries = 2 },
		"no transaction got through": func(r *Report) { r.Over.Goodput = 0 },
		"has not recovered":          func(r *Report) { r.Recovered = false },
		"no capacity":                func(r *Report) { r.Broken = "no capacity" },
	} {
		r := Report{Capacity: 100, Over: Phase{Goodput: 80, Refused: 500, Unanswered: 5, Retries: 50}, Recovered: true, Accepted: 900}
		change(&r)
		got := strings.Join(r.Failures(), "; ")
		require.Contains(t, got, want)
		require.Equal(t, want == "", got == "", "refusals under overload alone are no failure: %s", got)
	}
}

func TestSearchEndsJustBelowTheCapacity(t *testing.T) {
	for _, capacity := range []float64{60, 480, 500, 777, 5000} {
		found, err := search(func(rate float64) (bool, error) { return rate <= capacity, nil })
		require.NoError(t, err)
		require.LessOrEqual(t, found, capacity)
		require.Greater(t, found*1.06, capacity)
	}
	_, err := search(func(float64) (bool, error) { return false, nil })
	require.ErrorContains(t, err, "not even")
}

func TestSearchOutlastsAStall(t *testing.T) {
	tries := 0
	found, err := search(func(rate float64) (bool, error) {
		tries++
		return rate <= 777 && tries%2 == 0, nil
	})
	require.NoError(t, err)
	require.Greater(t, found*1.06, 777.0)
}
