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
		settle, err := s.Reserve(impatient, "", gas)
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
		_, err := s.Reserve(impatient, "", 30_000_000)
		require.Equal(t, i < 2, err == nil, "work counts before it has ended")
	}
}

// A user that declares little and takes much repays that itself.
func TestUsersTakeTurns(t *testing.T) {
	now := time.Unix(1000, 0)
	s := NewShared(func() time.Time { return now })
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	heavy := 0
	for range 600 {
		now = now.Add(time.Second)
		var running []func(uint64, time.Duration)
		for range 50 {
			if settle, err := s.Reserve(impatient, "stranger", 1_000_000); err == nil {
				running = append(running, settle)
			}
		}
		for _, settle := range running {
			settle(30_000_000, time.Second)
			heavy += 30_000_000
		}
		settle, err := s.Reserve(impatient, "user", 1_000_000)
		require.NoError(t, err)
		settle(500_000, 5*time.Millisecond)
	}
	require.InEpsilon(t, 600*allowancePerSecond, heavy, 0.05)
}
