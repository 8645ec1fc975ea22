package credit

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSharedBoundsAFlood(t *testing.T) {
	const heavy = 7_000_000
	now := time.Unix(1000, 0)
	s := NewShared(func() time.Time { return now })
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	run := func(gas uint64, took time.Duration) bool {
		settle, err := s.Reserve(impatient, gas)
		if err == nil {
			settle(gas, took)
		}
		return err == nil
	}
	flood := func(took time.Duration) (ran int) {
		for range 1000 { // in ten seconds
			now = now.Add(10 * time.Millisecond)
			if run(heavy, took) {
				ran++
			}
		}
		return ran
	}
	require.Equal(t, 1000, flood(time.Millisecond), "what is quick costs little")
	require.Equal(t, (maxAllowance+10*allowancePerSecond)/heavy, flood(time.Second))
	require.False(t, run(heavy, time.Second))
	require.True(t, run(100_000, time.Second), "a newcomer's small bundle")
	require.True(t, run(0, time.Second), "what credit covers")

	now = now.Add(time.Minute)
	for i := range 3 {
		_, err := s.Reserve(impatient, 30_000_000)
		require.Equal(t, i < 2, err == nil, "work counts before it has ended")
	}
}
