package plan

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestVotersKeepTheirHalfOfASlot(t *testing.T) {
	const half = 500 * time.Millisecond
	set, alone := NewFillWindow(half/2), NewFillWindow(half/2)
	set.Filled(time.Minute, half)
	alone.FilledAlone(time.Minute, half, true)
	require.Equal(t, half, set.Length()+set.Early())
	require.Equal(t, 2*half, alone.Length()+alone.Early())
}

// An unpatched client runs the whole block to seal it.
func TestEarlyFillsLeaveTimeForTheirSeal(t *testing.T) {
	const ms = time.Millisecond
	for seal, want := range map[time.Duration]time.Duration{100 * ms: 800 * ms, 400 * ms: 500 * ms, 900 * ms: 500 * ms} {
		w := NewFillWindow(250 * ms)
		w.Sealed(seal)
		w.FilledAlone(400*ms, 500*ms, true)
		require.Equal(t, want, w.Length()+w.Early(), "after a seal of %v", seal)
	}
}
