package jsonrpc

import (
	"context"
	"sync"
	"time"
)

// A write that runs out of time ends the connection for all callers, so it gets some time however little its own has left.
const (
	leastWriteTime   = time.Second
	defaultWriteTime = 10 * time.Second
)

// exchange is a call or a batch, whose IDs are consecutive.
type exchange struct {
	first, count uint64
	answers      chan []message
}

// conn passes the answers of one connection to their callers.
type conn struct {
	stream stream
	alive  context.Context
	end    context.CancelCauseFunc

	mu      sync.Mutex
	waiting map[uint64]*exchange // by each of their IDs
}

func newConn(s stream) *conn {
	c := &conn{stream: s, waiting: map[uint64]*exchange{}}
	c.alive, c.end = context.WithCancelCause(context.Background())
	go func() { c.fail(c.read()) }()
	return c
}

func (c *conn) fail(why error) {
	c.end(why)
	_ = c.stream.Close()
}

func (c *conn) read() error {
	for {
		text, err := c.stream.read()
		if err != nil {
			return err
		}
		answers, err := parse(text)
		if err != nil {
			return err
		}
		for i := range answers {
			if x := c.take(answers[i].ID); x != nil {
				select {
				case x.answers <- answers:
				default: // it was sent twice, and has its answer
				}
				break
			}
		}
	}
}

// take removes the exchange that has an ID. It returns nil if nobody waits for that.
func (c *conn) take(id uint64) *exchange {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.waiting[id]
	if x != nil {
		for i := range x.count {
			delete(c.waiting, x.first+i)
		}
	}
	return x
}

// send is for one caller at a time.
func (c *conn) send(ctx context.Context, x *exchange, text []byte) error {
	c.mu.Lock()
	for i := range x.count {
		c.waiting[x.first+i] = x
	}
	c.mu.Unlock()
	limit := defaultWriteTime
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(time.Until(deadline), leastWriteTime)
	}
	err := c.stream.SetWriteDeadline(time.Now().Add(limit))
	if err == nil {
		err = c.stream.write(text)
	}
	if err != nil {
		c.fail(err)
	}
	return err
}

func (c *conn) await(ctx context.Context, x *exchange) ([]message, error) {
	var err error
	select {
	case answers := <-x.answers:
		return answers, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-c.alive.Done():
		err = context.Cause(c.alive)
	}
	if c.take(x.first) == nil { // the answer has come first
		return <-x.answers, nil
	}
	return nil, err
}
