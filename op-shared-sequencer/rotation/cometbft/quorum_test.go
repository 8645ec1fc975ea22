package cometbft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// misses says whether an operator reports that the quorum is lost and that exactly these are missing.
func (o *operator) misses(who ...*operator) bool {
	q := o.rotation.Status().Quorum
	return q.Lost && o.names(who...)
}

// names says whether an operator reports that exactly these are missing.
func (o *operator) names(who ...*operator) bool {
	q := o.rotation.Status().Quorum
	if len(q.Missing) != len(who) || q.Power != 40 || q.Voting != uint64(40-10*len(who)) {
		return false
	}
	return !slices.ContainsFunc(who, func(w *operator) bool {
		return !slices.ContainsFunc(q.Missing, func(m Missing) bool { return m.Operator == w.address() && m.Name == w.name })
	})
}

// When one operator is gone, the others go on and report it as missing. When a second one is gone, the
// quorum is lost. The remaining operators report that, who is missing, and since when, also after a
// restart.
func TestQuorumLost(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	c := newCluster(t, 4, 4, leisurely)
	first, second, stay, other := c.ops[3], c.ops[2], c.ops[0], c.ops[1]
	c.start()
	c.advance(1)
	before := time.Now()
	c.advance(1)
	c.awaitTurns(first)
	c.advance(1)
	c.wait("all to take part", func() bool { return stay.names() })

	first.stop()
	c.advance(3) // the last height with its vote has been counted
	gone := time.Now()
	c.advance(recentHeights)
	c.wait("the one that is gone to be missed", func() bool { return stay.names(first) && other.names(first) })
	require.False(t, stay.rotation.Status().Quorum.Lost)

	second.stop()
	c.wait("the loss to be noticed", func() bool { return stay.misses(first, second) && other.misses(first, second) })
	since := func(who *operator) time.Time {
		for _, m := range stay.rotation.Status().Quorum.Missing {
			if m.Operator == who.address() {
				require.False(t, m.Connected)
				return m.Since
			}
		}
		return time.Time{}
	}
	require.WithinRange(t, since(first), before, gone)
	require.True(t, since(second).After(gone), "it voted after the other was gone")
	for _, turn := range stay.rotation.Schedule(8) {
		require.Contains(t, []string{stay.address().Hex(), other.address().Hex()}, turn.Leader.Hex(), "who is gone has no turn")
	}

	stay.stop()
	stay.start()
	c.wait("it to say the same after a restart", func() bool { return stay.misses(first, second) })
	require.WithinRange(t, since(first), before, gone)

	second.start()
	c.advance(2)
	c.wait("the quorum to be back", func() bool { return stay.names(first) && !stay.rotation.Status().Quorum.Lost })
	first.start()
	c.wait("all to be back", func() bool { return stay.names() && first.names() && !first.rotation.Status().Syncing })
	c.same()
}

// An operator that was removed reports that, also when it starts again. One that has not joined yet was
// not removed.
func TestRemoved(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, 4, leisurely)
	c.start()
	c.advance(3)
	leaves, joiner := c.ops[3], c.ops[4]
	change := operators.Change{
		Kind: operators.RemoveOperator, Operator: operators.Operator{Address: leaves.address()}, Nonce: 1, Expiry: sequence.Slot(100000),
	}
	for _, o := range c.ops[:3] {
		signed, err := operators.SignChange(c.genesis.ID(), change, o.key)
		require.NoError(t, err)
		require.NoError(t, c.ops[0].rotation.SubmitChange(signed))
	}
	removed := func() bool { return leaves.rotation.Status().Removed }
	require.False(t, removed())
	c.wait("it to report that", removed)
	require.False(t, joiner.rotation.Status().Removed)
	require.False(t, c.ops[0].rotation.Status().Removed)
	c.advance(5)
	leaves.stop()
	leaves.start()
	require.True(t, removed())
	c.advance(3)
	c.wait("nobody to be missed", func() bool { return len(c.ops[0].rotation.Status().Quorum.Missing) == 0 })
}
