package jsonrpc

import (
	"context"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

type write func([]byte) (int, error)

// firstConn is a listener whose first connection can be given another way to write.
type firstConn struct {
	net.Listener
	write    atomic.Pointer[write]
	accepted atomic.Int32
}

type faultyConn struct {
	net.Conn
	write *atomic.Pointer[write]
}

func (l *firstConn) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil || l.accepted.Add(1) > 1 {
		return c, err
	}
	return faultyConn{c, &l.write}, nil
}

func (c faultyConn) Write(text []byte) (int, error) {
	if faulty := c.write.Load(); faulty != nil {
		return (*faulty)(text)
	}
	return c.Conn.Write(text)
}

type sleeper struct{}

func (sleeper) Sleep(ms int64) { time.Sleep(time.Duration(ms) * time.Millisecond) }

var testPatience = pace.Of(4 * time.Second)

// dialSleeper connects to a server of go-ethereum's.
func dialSleeper(t *testing.T) (*firstConn, Client) {
	handler := rpc.NewServer()
	require.NoError(t, handler.RegisterName("test", sleeper{}))
	t.Cleanup(handler.Stop)
	web := httptest.NewUnstartedServer(handler.WebsocketHandler(nil))
	l := &firstConn{Listener: web.Listener}
	web.Listener = l
	web.Start()
	t.Cleanup(web.Close)
	c, err := Dial(t.Context(), "ws"+strings.TrimPrefix(web.URL, "http"), Options{patience: testPatience})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return l, c
}

func TestMuteConnectionIsReplaced(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]write{
		"a write has missed its deadline": func([]byte) (int, error) { return 0, os.ErrDeadlineExceeded },
		"what is written gets lost":       func(text []byte) (int, error) { return len(text), nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, c := dialSleeper(t)
			ctx, cancel := context.WithTimeout(t.Context(), pace.Hung())
			defer cancel()
			l.write.Store(&fault)
			require.Error(t, c.CallContext(ctx, nil, "test_sleep", 0))
			require.NoError(t, ctx.Err(), "the call has waited for as long as it could")
			require.NoError(t, c.CallContext(ctx, nil, "test_sleep", 0))
		})
	}
}

func TestSlowCallKeepsItsConnection(t *testing.T) {
	t.Parallel()
	l, c := dialSleeper(t)
	require.NoError(t, c.CallContext(t.Context(), nil, "test_sleep", 3*testPatience.Milliseconds()/2))
	require.EqualValues(t, 1, l.accepted.Load())
}
