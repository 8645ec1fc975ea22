// Package jsonrpc calls an execution client over WebSocket or IPC, with the results and errors of go-ethereum's rpc.Client.
// That client scans an answer six times, and passes it through three goroutines. Whole blocks take this wire several times
// in a slot, so it costs as much as executing them (BenchmarkClients).
package jsonrpc

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
)

// Client may be used concurrently. It reconnects at the next call after its connection was lost.
type Client interface {
	CallContext(ctx context.Context, result any, method string, args ...any) error
	BatchCallContext(ctx context.Context, calls []rpc.BatchElem) error
	Close()
}

// Options may all be nil.
type Options struct {
	Auth     rpc.HTTPAuth
	HTTP     *http.Client
	Recorder rpc.Recorder

	patience time.Duration // zero: defaultPatience
}

// Dial connects to a ws, wss, http or https URL, or to the path of an IPC socket. HTTP is left to go-ethereum.
func Dial(ctx context.Context, addr string, opts Options) (Client, error) {
	u, err := url.Parse(addr)
	if err != nil {
		return nil, err
	}
	c := &client{recorder: opts.Recorder, turn: make(chan struct{}, 1)}
	switch u.Scheme {
	case "ws", "wss":
		c.dial = func(ctx context.Context) (stream, error) { return dialPinged(ctx, *u, opts) }
	case "":
		c.dial = func(ctx context.Context) (stream, error) { return dialIPC(ctx, addr) }
	default:
		return dialHTTP(ctx, addr, opts)
	}
	if _, err := c.connected(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

func dialHTTP(ctx context.Context, addr string, opts Options) (Client, error) {
	options := []rpc.ClientOption{rpc.WithHTTPClient(opts.HTTP), rpc.WithRecorder(opts.Recorder)}
	if opts.Auth != nil {
		options = append(options, rpc.WithHTTPAuth(opts.Auth))
	}
	c, err := rpc.DialOptions(ctx, addr, options...)
	if err != nil {
		return nil, err
	}
	return c, nil
}

type client struct {
	dial     func(context.Context) (stream, error)
	recorder rpc.Recorder
	lastID   atomic.Uint64
	turn     chan struct{} // full while a caller dials or writes
	conn     atomic.Pointer[conn]
	closed   atomic.Bool
}

// Close fails the calls that are under way.
func (c *client) Close() {
	c.closed.Store(true)
	c.conn.Load().fail(rpc.ErrClientQuit)
}

func (c *client) CallContext(ctx context.Context, result any, method string, args ...any) error {
	call := []rpc.BatchElem{{Method: method, Args: args, Result: result}}
	if err := c.call(ctx, call, false); err != nil {
		return err
	}
	return call[0].Error
}

func (c *client) BatchCallContext(ctx context.Context, calls []rpc.BatchElem) error {
	if len(calls) == 0 {
		return nil
	}
	return c.call(ctx, calls, true)
}

func (c *client) call(ctx context.Context, calls []rpc.BatchElem, batch bool) error {
	n := uint64(len(calls))
	x := &exchange{first: c.lastID.Add(n) - n + 1, count: n, answers: make(chan []message, 1)}
	text, requests, err := encode(calls, x.first, batch)
	if err != nil {
		return err
	}
	recorded := make([]rpc.RecordDone, n)
	if c.recorder != nil {
		for i := range requests {
			recorded[i] = c.recorder.RecordOutgoing(ctx, &requests[i])
		}
	}
	on, err := c.send(ctx, x, text)
	if err != nil {
		return err
	}
	answers, err := on.await(ctx, x)
	if err != nil {
		return err
	}
	for i := range calls {
		calls[i].Error = rpc.ErrMissingBatchResponse
	}
	for _, answer := range answers {
		i := answer.ID - x.first
		if i >= n {
			continue
		}
		if recorded[i] != nil {
			recorded[i](ctx, &requests[i], &answer)
		}
		calls[i].Error = answer.decode(calls[i].Result)
	}
	return nil
}

// send tries a second connection if the write fails. No server runs a message that it has only a part of, so no call
// runs twice.
func (c *client) send(ctx context.Context, x *exchange, text []byte) (*conn, error) {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for again := true; ctx.Err() == nil; again = false {
		on, err := c.connected(ctx)
		if err != nil {
			return nil, err
		}
		if err := on.send(ctx, x, text); err == nil {
			return on, nil
		} else if !again {
			return nil, fmt.Errorf("sending: %w", err)
		}
	}
	return nil, ctx.Err()
}

// connected needs the turn.
func (c *client) connected(ctx context.Context) (*conn, error) {
	if c.closed.Load() {
		return nil, rpc.ErrClientQuit
	}
	if on := c.conn.Load(); on != nil && on.alive.Err() == nil {
		return on, nil
	}
	s, err := c.dial(ctx)
	if err != nil {
		return nil, err
	}
	on := newConn(s)
	c.conn.Store(on)
	if c.closed.Load() { // during the dial
		on.fail(rpc.ErrClientQuit)
	}
	return on, nil
}
