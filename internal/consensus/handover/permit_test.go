package handover

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// sequences says whether the first operator makes a block, and else why it does not.
func (w *world) sequences() (made bool, why string) {
	w.first.process.gate.Waits = func(text string) { why = text }
	before := len(w.first.chain)
	w.sequence(w.first)
	return len(w.first.chain) > before, why
}

func TestPermitNeedsOverAThird(t *testing.T) {
	for _, c := range []struct {
		powers  []uint64 // the first operator's is the first
		answer  int      // so many of the next ones
		granted bool
	}{
		{[]uint64{1, 1, 1, 1}, 1, false}, // its own power does not count
		{[]uint64{1, 1, 1, 1}, 2, true},
		{[]uint64{100, 100, 100}, 1, false},
		{[]uint64{100, 101, 99}, 1, true},
		{[]uint64{7, 1, 1}, 1, false},
		{[]uint64{7, 1, 1}, 2, true},
		{[]uint64{1}, 0, true},
	} {
		w := newWorld(t, 0, allMends, c.powers)
		for _, m := range w.machines[:1+c.answer] {
			w.start(m)
		}
		made, why := w.sequences()
		require.Equal(t, c.granted, made, "%+v", c)
		require.Equal(t, c.granted, why == "", "%+v", c)
	}
}

func TestOneOperatorCountsOnce(t *testing.T) {
	w := newWorld(t, 0, allMends, []uint64{1, 1, 1, 1})
	w.machines[2].operator = w.machines[1].operator
	for _, m := range w.machines[:3] {
		w.start(m)
	}
	made, _ := w.sequences()
	require.False(t, made)
}

func TestOverrideEndsWithTheProcess(t *testing.T) {
	w := newWorld(t, 0, allMends, []uint64{1, 1})
	w.start(w.first)
	_, why := w.sequences()
	require.Contains(t, why, "hand-over --abandon --force")

	require.NoError(t, w.first.process.node.Abandon(t.Context(), true))
	made, why := w.sequences()
	require.True(t, made)
	require.Empty(t, why)

	w.backUp()
	w.restore(w.first, w.backups[1])
	made, _ = w.sequences()
	require.False(t, made, "a copy has no override")
}

func TestRestoredFirstOperatorJoinsWithTheFileThatItHasForgotten(t *testing.T) {
	w := newWorld(t, 0, allMends, []uint64{1, 3})
	peer := w.machines[1]
	w.settle()
	w.sequence(w.first)
	require.NoError(t, w.handOver())
	require.NoError(t, w.takeOver(peer, 0))
	w.settle()
	require.True(t, w.agree())

	w.restore(w.first, w.backups[0])
	made, why := w.sequences()
	require.False(t, made)
	require.Contains(t, why, "take-over here")
	require.ErrorContains(t, w.first.process.node.Abandon(t.Context(), true), "has joined the set")
	require.NoError(t, w.takeOver(w.first, 0))
	w.settle()
	require.True(t, w.first.member())
}

func TestFollowerWaitsForAnOperator(t *testing.T) {
	w := newWorld(t, 0, allMends, []uint64{1, 3})
	follower := w.machine("follower")
	w.settle()
	require.NoError(t, w.handOver())
	require.NoError(t, w.abandon())
	require.NoError(t, w.takeOver(follower, 0))
	w.settle()
	require.False(t, follower.member(), "it would no longer follow the first operator")
}
