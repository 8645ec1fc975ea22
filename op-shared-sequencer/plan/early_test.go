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
