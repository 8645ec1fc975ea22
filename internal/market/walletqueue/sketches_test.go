package walletqueue

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// turnsOfRest counts the turns of a second until the leader follows sketches again.
func turnsOfRest(q *Queue) (turns int) {
	for now := q.refilled; !q.Sketches.Follows(); turns++ {
		now = now.Add(time.Second)
		q.BeginTurn(now, time.Second)
	}
	return turns
}

func TestFailedSketchesBringARest(t *testing.T) {
	var q Queue
	q.Sketches.Failed(maxMisled - 1)
	require.True(t, q.Sketches.Follows())
	q.Sketches.Failed(1)
	require.Equal(t, 2, turnsOfRest(&q), "all of the debt is repaid first")
	require.True(t, q.HasAllowance(), "misses have their own")

	q.Sketches.Unsupported()
	require.Equal(t, 60, turnsOfRest(&q))
}

func TestSketchesThatHoldPayForOthers(t *testing.T) {
	var s Sketches
	for range 1000 {
		s.Held(4 * time.Millisecond)
		s.Held(4 * time.Millisecond)
		s.Failed(4 * time.Millisecond)
		require.True(t, s.Follows())
	}
	s.Held(time.Hour)
	s.Failed(maxMisled)
	require.False(t, s.Follows(), "nothing is saved up")
}
