package cometbft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The network routes a peer's address to a node with another key, which also dials in. It gets no connection.
func TestImpostor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	member, peer, impostor := c.ops[0], c.ops[1], c.ops[2]
	out, in := newProxy(t, impostor.addr, 0), newProxy(t, member.addr, 0)
	member.peers = []string{peer.keys.NodeID + "@" + out.addr()}
	impostor.peers = []string{member.keys.NodeID + "@" + in.addr()}
	peer.peers = []string{member.keys.NodeID + "@" + member.addr}
	member.start()
	impostor.start()
	c.wait("handshakes in both directions", func() bool { return out.back.Load() > 0 && in.back.Load() > 0 })

	peer.start()
	c.wait("the real peer, which came later, to follow", func() bool { return peer.machine.height() >= 10 })
	require.Zero(t, impostor.machine.height())
	for _, p := range member.rotation.Status().Peers {
		require.Equal(t, peer.keys.NodeID, p.ID)
	}
}
