package p2p

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p/conn"
)

// One address holds more idle handshakes than the port has room for, and none of them times out.
func TestStrangersKeepNoOperatorOut(t *testing.T) {
	const room, hung = 8, 2 * time.Minute
	key := NodeKey{PrivKey: ed25519.GenPrivKey()}
	port := NewMultiplexTransport(testNodeInfo(key.ID(), "flooded"), key, conn.DefaultMConnConfig())
	port.handshakeTimeout = time.Hour
	MultiplexTransportMaxIncomingConnections(room)(port)
	require.NoError(t, port.Listen(NetAddress{IP: net.IPv4(127, 0, 0, 1)}))
	defer port.Close()
	connect := func(from byte) net.Conn {
		c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, from)}}).Dial("tcp", port.listener.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { c.Close() })
		require.NoError(t, c.SetDeadline(time.Now().Add(hung)))
		return c
	}
	joins := func(c net.Conn) {
		own := NodeKey{PrivKey: ed25519.GenPrivKey()}
		secret, err := upgradeSecretConn(c, hung, own.PrivKey)
		require.NoError(t, err)
		_, err = handshake(secret, hung, testNodeInfo(own.ID(), "operator"))
		require.NoError(t, err)
		for {
			if peer, err := port.Accept(peerConfig{}); err == nil {
				require.Equal(t, own.ID(), peer.ID())
				return
			}
		}
	}

	slow := connect(3)
	var strangers []net.Conn
	for range 5 * room {
		strangers = append(strangers, connect(2))
	}
	for _, c := range strangers[:4*room+1] {
		_, err := io.ReadAll(c)
		require.NoError(t, err, "it has made way")
	}
	joins(connect(2)) // also from the strangers' address
	joins(slow)
}
