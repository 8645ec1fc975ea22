package pace

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestScales(t *testing.T) {
	t.Setenv(Variable, "")
	require.Equal(t, uint64(2), Seconds(2))
	hung := Hung()

	t.Setenv(Variable, "3")
	require.Equal(t, uint64(6), Seconds(2))
	require.Equal(t, 150*time.Millisecond, Of(50*time.Millisecond))
	require.Equal(t, 3*hung, Hung())
}

func TestRefusesOtherValues(t *testing.T) {
	for _, text := range []string{"0", "-1", "1.5", "21", "slow"} {
		_, err := Parse(text)
		require.ErrorContains(t, err, "TEST_PACE="+text+": expected a whole number from 1 to 20")
	}
}
