package jsonrpc

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
)

const (
	// maxMessage bounds an answer. It is op-geth's own limit for those to a batch.
	maxMessage = 256 << 20
	// bufferSize is what one system call moves at most.
	bufferSize = 256 << 10
	// handshakeTime bounds a dial whose caller has no deadline.
	handshakeTime = 30 * time.Second
)

// stream carries whole messages. What read returns belongs to the caller.
type stream interface {
	io.Closer
	read() ([]byte, error)
	write(text []byte) error
	SetWriteDeadline(time.Time) error
}

type webSocket struct{ *websocket.Conn }

func dialWebSocket(ctx context.Context, u url.URL, auth rpc.HTTPAuth) (webSocket, error) {
	header := http.Header{}
	if u.User != nil {
		header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(u.User.String())))
		u.User = nil
	}
	if auth != nil {
		if err := auth(header); err != nil {
			return webSocket{}, err
		}
	}
	dialer := websocket.Dialer{NetDialContext: tcp.Dial, Proxy: http.ProxyFromEnvironment, HandshakeTimeout: handshakeTime, ReadBufferSize: bufferSize, WriteBufferSize: bufferSize}
	c, response, err := dialer.DialContext(ctx, u.String(), header)
	if response == nil {
		return webSocket{}, err
	}
	_ = response.Body.Close()
	if err != nil {
		return webSocket{}, fmt.Errorf("%w (HTTP status %s)", err, response.Status)
	}
	c.SetReadLimit(maxMessage)
	return webSocket{c}, nil
}

func (w webSocket) read() ([]byte, error) {
	_, text, err := w.ReadMessage()
	return text, err
}

func (w webSocket) write(text []byte) error { return w.WriteMessage(websocket.TextMessage, text) }

// ipc has a message on each line, as op-geth and op-reth write them.
type ipc struct {
	net.Conn
	lines *bufio.Scanner
}

func dialIPC(ctx context.Context, path string) (stream, error) {
	c, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(c)
	lines.Buffer(make([]byte, bufferSize), maxMessage)
	return ipc{c, lines}, nil
}

func (s ipc) read() ([]byte, error) {
	if !s.lines.Scan() {
		return nil, cmp.Or(s.lines.Err(), io.EOF)
	}
	return bytes.Clone(s.lines.Bytes()), nil
}

// write adds no line break, which servers do not need: they could run a message whose last byte has failed.
func (s ipc) write(text []byte) error {
	_, err := s.Write(text)
	return err
}
