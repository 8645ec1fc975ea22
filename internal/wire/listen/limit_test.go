package listen

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

type port struct {
	*testing.T
	addr string
}

func limitedPort(t *testing.T, most int, c Callers) port {
	s, err := Ports{Callers: c}.Serve("127.0.0.1", 0, func() int { return most }, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	require.NoError(t, err)
	t.Cleanup(func() { s.Stop(t.Context()) })
	return port{t, s.Addr}
}

func (p port) connect() net.Conn {
	c, err := net.Dial("tcp", p.addr)
	require.NoError(p, err)
	require.NoError(p, c.SetDeadline(time.Now().Add(pace.Hung())))
	p.Cleanup(func() { c.Close() })
	return c
}

func (p port) status(c net.Conn, header, body string) int {
	fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: node\r\n%sContent-Length: %d\r\n\r\n%s", header, len(body), body)
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	require.NoError(p, err)
	defer r.Body.Close()
	return r.StatusCode
}

func (p port) fill(n int) (last net.Conn) {
	for range n {
		last = p.connect()
		require.Equal(p, http.StatusOK, p.status(last, "", openCall))
	}
	return last
}

func TestFullPort(t *testing.T) {
	p := limitedPort(t, 16, Callers{Exempt: []string{"admin_"}})
	admitted := p.fill(16)
	require.Equal(t, http.StatusServiceUnavailable, p.status(p.connect(), "", openCall))
	require.Equal(t, http.StatusServiceUnavailable, p.status(p.connect(), "Upgrade: websocket\r\n", ""))
	require.Equal(t, http.StatusServiceUnavailable, p.status(p.connect(), "", adminCall+strings.Repeat(" ", maxSurplusRequest)))

	oldest := p.connect()
	for range 40 {
		p.connect()
	}
	for _, body := range []string{"", adminCall} {
		c := p.connect()
		require.Equal(t, http.StatusOK, p.status(c, "", body), "idle strangers keep out neither health checks nor operators")
		_, err := c.Read(make([]byte, 1))
		require.ErrorIs(t, err, io.EOF)
	}
	fmt.Fprint(oldest, "GET / HTTP/1.0\r\n\r\n")
	answer, _ := io.ReadAll(oldest)
	require.Empty(t, answer, "it has made way")

	require.Equal(t, http.StatusOK, p.status(admitted, "", openCall))
	admitted.Close()
	wait.Until(t, func() bool { return p.status(p.connect(), "", openCall) == http.StatusOK })
	require.Equal(t, http.StatusServiceUnavailable, p.status(p.connect(), "", openCall))
}

func TestConnectionsOfOneAddress(t *testing.T) {
	source := func(remote string) (netip.Prefix, bool) {
		at, err := netip.ParseAddrPort(remote)
		return netip.PrefixFrom(at.Addr(), 32), err == nil
	}
	for trusted, admitted := range map[string]int{"192.0.2.0/24": perSource, "127.0.0.0/24": 650} {
		t.Run(trusted, func(t *testing.T) {
			p := limitedPort(t, 520, Callers{Source: source, Trusted: []netip.Prefix{netip.MustParsePrefix(trusted)}})
			p.fill(admitted)
			require.Equal(t, http.StatusServiceUnavailable, p.status(p.connect(), "", openCall))
		})
	}
}

// Limits on requests go by the address that handlers see.
func TestTrustedCallersHaveNoAddress(t *testing.T) {
	for trusted, want := range map[string]string{"192.0.2.0/24": "127.0.0.1:", "127.0.0.0/24": "trusted:127.0.0.1:"} {
		seen := make(chan string, 1)
		ports := Ports{Callers: Callers{Trusted: []netip.Prefix{netip.MustParsePrefix(trusted)}}}
		s, err := ports.Serve("127.0.0.1", 0, Private, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen <- r.RemoteAddr }))
		require.NoError(t, err)
		defer s.Stop(t.Context())
		port{t, s.Addr}.fill(1)
		require.Regexp(t, "^"+want, <-seen)
	}
}
