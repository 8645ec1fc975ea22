package handover

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

// readyToJoin returns a quorum that has a hand-over and its blocks.
func readyToJoin(t *testing.T) (*world, *machine) {
	w := newWorld(t, 0, allMends, []uint64{1, 3})
	w.settle()
	require.NoError(t, w.handOver())
	require.NoError(t, w.takeOver(w.machines[1], 0))
	return w, w.machines[1]
}

func TestNodeThatHasDecidedToJoinVoidsNothing(t *testing.T) {
	w, peer := readyToJoin(t)
	w.join(peer)
	require.False(t, peer.member(), "it has yet to restart")
	require.ErrorContains(t, w.abandon(), "has joined the set")
}

// slowClient answers after something else has happened.
type slowClient struct {
	Client
	before func()
}

func (c slowClient) Call(ctx context.Context, result any, method string, args ...any) error {
	c.before()
	return c.Client.Call(ctx, result, method, args...)
}

func TestVoidWhileANodeLooksAtItsClients(t *testing.T) {
	w, peer := readyToJoin(t)
	client := slowClient{peer, func() { require.NoError(t, w.abandon()) }}
	require.ErrorIs(t, peer.process.standby.Join(t.Context(), peer.process.node, Clients{onlyChain: client}), errVoid)
}
