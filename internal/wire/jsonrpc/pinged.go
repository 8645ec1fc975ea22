package jsonrpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/gorilla/websocket"
)

// defaultPatience is for how long a WebSocket may carry neither an answer nor a pong.
const defaultPatience = 30 * time.Second

const pingsPerPatience = 4

// pinged is a WebSocket that ends when its server has fallen mute. go-ethereum's does so for good once a write has missed its
// deadline, as when its machine was frozen, and yet it reads on. Pings tell that from a slow call.
type pinged struct {
	webSocket
	patience time.Duration
}

func dialPinged(ctx context.Context, u url.URL, opts Options) (stream, error) {
	w, err := dialWebSocket(ctx, u, opts.Auth)
	if err != nil {
		return nil, err
	}
	p := pinged{w, cmp.Or(opts.patience, defaultPatience)}
	p.SetPongHandler(func(string) error { return p.heard() })
	p.pingLater()
	return p, nil
}

func (p pinged) heard() error { return p.SetReadDeadline(time.Now().Add(p.patience)) }

// pingLater goes on until the connection is closed or broken.
func (p pinged) pingLater() {
	time.AfterFunc(p.patience/pingsPerPatience, func() {
		if p.WriteControl(websocket.PingMessage, nil, time.Now().Add(p.patience)) == nil {
			p.pingLater()
		}
	})
}

func (p pinged) read() ([]byte, error) {
	if err := p.heard(); err != nil {
		return nil, err
	}
	text, err := p.webSocket.read()
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
		return nil, fmt.Errorf("the connection has answered no ping for %v", p.patience)
	}
	return text, err
}
