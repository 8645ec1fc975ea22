// Package tcp dials connections that end soon after the other machine is lost, and knows how many a process may have.
package tcp

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"
)

const (
	// maxSilence is how long the other machine may acknowledge nothing. Linux would resend for a quarter of an hour.
	maxSilence = 10 * time.Second
	dialTime   = 30 * time.Second
)

// Dial is net.Dialer's DialContext. A program that is only slow keeps the connection, unless its full buffer takes nothing for as long.
func Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{
		Timeout: dialTime, Control: limitResending,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: maxSilence / 2, Interval: maxSilence / 10, Count: 5},
	}
	return d.DialContext(ctx, network, addr)
}

// WebSocket has go-ethereum's client use Dial for ws and wss.
func WebSocket() rpc.ClientOption {
	return rpc.WithWebsocketDialer(websocket.Dialer{Proxy: http.ProxyFromEnvironment, NetDialContext: Dial})
}

// usualDescriptors is the limit in our systemd units.
const usualDescriptors = 1 << 16
