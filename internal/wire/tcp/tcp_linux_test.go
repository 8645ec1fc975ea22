package tcp

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

// The other end drops every packet, while one connection is idle and another has a request under way.
func TestConnectionToLostMachineEnds(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	var conns []net.Conn
	for _, request := range []string{"", "request"} {
		near, err := Dial(t.Context(), "tcp", l.Addr().String())
		require.NoError(t, err)
		defer near.Close()
		far, err := l.Accept()
		require.NoError(t, err)
		defer far.Close()
		raw, err := far.(*net.TCPConn).SyscallConn()
		require.NoError(t, err)
		require.NoError(t, raw.Control(func(fd uintptr) {
			dropAll := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
			require.NoError(t, unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, dropAll))
		}))
		_, err = near.Write([]byte(request))
		require.NoError(t, err)
		require.NoError(t, near.SetReadDeadline(time.Now().Add(pace.Hung())))
		conns = append(conns, near)
	}
	for _, c := range conns {
		_, err := c.Read(make([]byte, 1))
		require.ErrorIs(t, err, unix.ETIMEDOUT)
	}
}
