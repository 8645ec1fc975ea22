// Package handovertest has peers for tests of a hand-over. Each is given as <node ID>@<host>:<port>.
package handovertest

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
)

// NewIdentity makes a node's key.
func NewIdentity(t *testing.T) handover.Identity {
	dir := t.TempDir()
	_, err := signing.InitKeys(dir)
	require.NoError(t, err)
	i, err := handover.ReadIdentity(dir)
	require.NoError(t, err)
	return i
}

// StandingBy greets callers until the test ends.
func StandingBy(t *testing.T, greet func(caller string) handover.Greeting) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	i := NewIdentity(t)
	var serving sync.WaitGroup
	serving.Go(func() {
		i.Serve(t.Context(), l, func(_ context.Context, q handover.Question) handover.Greeting { return greet(q.Caller) })
	})
	t.Cleanup(serving.Wait)
	return i.NodeID() + "@" + l.Addr().String()
}

// Running is CometBFT's own listener, in a set of this name.
func Running(t *testing.T, set string) string {
	key := p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
	transport := p2p.NewMultiplexTransport(p2p.DefaultNodeInfo{DefaultNodeID: key.ID(), Network: set}, key, conn.DefaultMConnConfig())
	peer := Dead(t, string(key.ID()))
	address, err := p2p.NewNetAddressString(peer)
	require.NoError(t, err)
	require.NoError(t, transport.Listen(*address))
	t.Cleanup(func() { _ = transport.Close() })
	return peer
}

// Dead has a port on which nothing listens.
func Dead(t *testing.T, nodeID string) string {
	port, err := freeport.Reserve()
	require.NoError(t, err)
	return fmt.Sprintf("%s@127.0.0.1:%d", nodeID, port)
}
