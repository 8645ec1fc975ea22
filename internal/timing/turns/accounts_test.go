package turns

import (
	"math/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

var pace = Pace{Block: time.Second, Subblocks: 1}

func first(leader int) Turn[int] { return Turn[int]{Leader: leader, Operators: 4} }

func started() (*Accounts[int], time.Time) {
	a, now := new(Accounts[int]), time.Unix(1e9, 0)
	a.Start(now)
	return a, now
}

// Whatever a leader does with its turns, they take its share on average.
func TestLeaderGetsItsShare(t *testing.T) {
	const turns, skipped = 1000, 130 * time.Millisecond
	for seed := range int64(20) {
		a, began := started()
		rng, now := rand.New(rand.NewSource(seed)), began
		for range turns {
			took, outcome := time.Duration(rng.Int63n(int64(4*pace.Block))), Outcome(rng.Intn(3))
			if a.Skips(first(0), pace) {
				took, outcome = skipped, Lost
			}
			now = now.Add(took)
			a.End(first(0), outcome, now, pace)
		}
		require.LessOrEqual(t, now.Sub(began), (turns+limits.MostOwed)*pace.Block)
	}
}

func TestOutageIsSoonForgotten(t *testing.T) {
	a, now := started()
	now = now.Add(time.Hour)
	a.End(first(0), Sealed, now, pace)
	require.False(t, a.Skips(Turn[int]{Round: 2, Operators: 4}, pace), "in a later round")
	require.False(t, a.Skips(Turn[int]{Operators: 1}, pace), "alone")
	for range limits.MostOwed - 1 {
		require.True(t, a.Skips(first(0), pace))
		a.End(first(0), Lost, now, pace)
	}
	require.False(t, a.Skips(first(0), pace))
}

// The votes of a skipped round take longer than the time between two subblocks.
func TestSkippedTurnsAlwaysRepay(t *testing.T) {
	pace := Pace{Block: time.Second, Subblocks: 10}
	a, now := started()
	now = now.Add(time.Hour)
	a.End(first(0), Lost, now, pace)
	for range 2 * pace.Subblocks * (limits.MostOwed - 1) {
		require.True(t, a.Skips(first(0), pace))
		now = now.Add(300 * time.Millisecond)
		a.End(first(0), Lost, now, pace)
	}
	require.False(t, a.Skips(first(0), pace))
}

// This operator has stalled in the leader's turn. The others go on agreeing on its blocks, which take all their time.
func TestDebtThatNobodyElseSeesIsRepaid(t *testing.T) {
	a, now := started()
	now = now.Add(time.Minute)
	for range 1 + 2*(limits.MostOwed-1) {
		a.End(first(0), Sealed, now, pace)
		now = now.Add(pace.Block)
	}
	require.False(t, a.Skips(first(0), pace))
}

// The leader before it has ended early, with an empty block.
func TestPunctualLeaderOwesNothing(t *testing.T) {
	a, due := started()
	a.Due(due)
	a.End(first(0), Sealed, due, pace)
	a.Due(due.Add(pace.Block))
	a.End(first(1), Sealed, due.Add(pace.Block*14/10), pace)
	require.Zero(t, a.Debt(1))
}

func TestReplayChargesNobody(t *testing.T) {
	var a Accounts[int]
	a.End(first(0), Sealed, time.Unix(1e9, 0), pace)
	a.End(first(1), Sealed, time.Unix(2e9, 0), pace)
	require.Zero(t, a.Debt(0)+a.Debt(1))
}
