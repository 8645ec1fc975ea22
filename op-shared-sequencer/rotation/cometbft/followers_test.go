package cometbft

import (
	"slices"
	"sync"
	"testing"

	"github.com/cometbft/cometbft/p2p"
	"github.com/stretchr/testify/require"
)

// inbox records what a node's callbacks receive.
type inbox struct {
	mu  sync.Mutex
	got []string
}

func (in *inbox) take(data []byte) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.got = append(in.got, string(data))
	return nil
}

func (in *inbox) all() []string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.got)
}

// A follower that would take everything gets nothing that waits, and a shadow node does. Only the follower throttles.
func TestFollowerGetsNoBundles(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	op, shadow, follower := c.ops[0], c.ops[1], c.ops[2]
	op.peers = []string{op.peers[0], FollowerPrefix + follower.keys.NodeID}
	shadow.peers = shadow.peers[:1]
	follower.peers = follower.peers[:1]
	var heard [3]inbox
	for i, o := range c.ops {
		o.prepare = func(_ *fakeMachine, cfg *Config) {
			take := heard[i].take
			cfg.OnBundle, cfg.OnSubmission, cfg.OnCancel, cfg.OnEnvelope = take, take, take, take
			cfg.OnMeasure = take
			cfg.OnThrottle = func(_ string, data []byte) error { return take(data) }
			if o == op {
				cfg.Bundles = func() [][]byte { return [][]byte{[]byte("welcome")} }
			} else {
				cfg.OperatorKey = nil
			}
		}
	}
	c.start()
	c.reach(2)
	c.wait("the welcome", func() bool { return len(heard[1].all()) > 0 })
	require.Len(t, op.rotation.Status().Peers, 1, "a follower does not stand in for a configured peer")

	require.NoError(t, op.rotation.Broadcast([]byte("bundle")))
	require.NoError(t, op.rotation.BroadcastSubmission([]byte("submission")))
	require.NoError(t, op.rotation.BroadcastCancel([]byte("cancellation")))
	require.NoError(t, op.rotation.BroadcastEnvelope([]byte("envelope")))
	require.NoError(t, op.rotation.BroadcastMeasure([]byte("measure")))
	require.NoError(t, op.rotation.BroadcastMeasure([]byte("\x01sketch")))
	shadow.rotation.SendThrottle([]byte("shadow's throttle"))
	require.NoError(t, shadow.rotation.BroadcastSubmission([]byte("passed on")))
	follower.rotation.SendThrottle([]byte("throttle"))
	require.NoError(t, follower.rotation.BroadcastSubmission([]byte("follower's")))
	require.NoError(t, follower.rotation.BroadcastMeasure([]byte("\x01follower's sketch")))
	want := []string{"welcome", "bundle", "submission", "cancellation", "envelope", "measure", "\x01sketch", "follower's", "\x01follower's sketch"}
	c.wait("all messages", func() bool { return len(heard[1].all()) >= len(want) && len(heard[0].all()) >= 4 })
	c.advance(3) // over the same connections
	require.ElementsMatch(t, want, heard[1].all())
	require.ElementsMatch(t, []string{"passed on", "throttle", "follower's", "\x01follower's sketch"}, heard[0].all())
	require.Empty(t, heard[2].all())

	require.NoError(t, op.rotation.SetPeers(op.peers[:1]))
	require.False(t, op.rotation.app.peers.Trusted(p2p.ID(follower.keys.NodeID)), "not even until it is disconnected")
	require.ErrorContains(t, op.rotation.SetPeers([]string{FollowerPrefix + op.peers[0]}), "40 hex digits")

	// A follower that cannot commit learns how far the set is ahead.
	require.NoError(t, op.rotation.SetPeers(op.peers))
	c.advance(2)
	follower.machine.mu.Lock()
	defer follower.machine.mu.Unlock()
	c.wait("the follower to lag", func() bool { return follower.rotation.Lag() > 5 })
}
