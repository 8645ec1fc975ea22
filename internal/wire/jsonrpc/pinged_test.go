package jsonrpc

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

type write func([]byte) (int, error)

// serverConn is the server's end of a connection. It can be given another way to write.
type serverConn struct {
	net.Conn
	write atomic.Pointer[write]
}

func (c *serverConn) Write(text []byte) (int, error) {
	if other := c.write.Load(); other != nil {
		return (*other)(text)
	}
	return c.Conn.Write(text)
}

func (s *server) impatientClient(t *testing.T) (Client, *serverConn) {
	c, err := Dial(t.Context(), s.addr, Options{patience: pace.Of(4 * time.Second)})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c, <-s.conns
}

func TestMuteConnectionIsReplaced(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]struct {
		write write
		says  string
	}{
		"a write has missed its deadline": {write: func([]byte) (int, error) { return 0, os.ErrDeadlineExceeded }},
		"what is written gets lost":       {write: func(text []byte) (int, error) { return len(text), nil }, says: "answered no ping"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, conn := serve(t, "ws").impatientClient(t)
			ctx, cancel := context.WithTimeout(t.Context(), pace.Hung())
			defer cancel()
			conn.write.Store(&fault.write)
			require.ErrorContains(t, c.CallContext(ctx, nil, "test_nothing"), fault.says)
			require.NoError(t, ctx.Err(), "the call has waited for as long as it could")
			require.NoError(t, c.CallContext(ctx, nil, "test_nothing"))
		})
	}
}

func TestSlowCallKeepsItsConnection(t *testing.T) {
	t.Parallel()
	const enoughPongs = 3 * pingsPerPatience / 2
	s := serve(t, "ws")
	c, conn := s.impatientClient(t)
	var pongs atomic.Int32
	conn.write.Store(new(write(func(text []byte) (int, error) {
		if pongs.Add(1) == enoughPongs { // the server writes nothing else during the call
			close(s.released)
		}
		return conn.Conn.Write(text)
	})))
	ctx, cancel := context.WithTimeout(t.Context(), pace.Hung())
	defer cancel()
	require.NoError(t, c.CallContext(ctx, nil, "test_await"))
	require.Empty(t, s.conns, "there is no second connection")
}
