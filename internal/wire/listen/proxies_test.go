package listen

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyNamedProxiesNameUsers(t *testing.T) {
	callers := Callers{
		Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")},
		Trusted: []netip.Prefix{netip.MustParsePrefix("10.0.0.2/32"), netip.MustParsePrefix("198.51.100.0/24")},
	}
	for _, c := range []struct{ peer, header, want string }{
		{"10.0.0.1:5", "192.0.2.1", "192.0.2.1:5"},
		{"10.0.0.1:5", "127.0.0.1, 198.51.100.1,192.0.2.1", "192.0.2.1:5"},
		{"10.0.0.1:5", "198.51.100.1\n192.0.2.1, 10.0.0.7", "192.0.2.1:5"},
		{"10.0.0.1:5", "192.0.2.1:4711", "192.0.2.1:5"},
		{"10.0.0.1:5", "[2001:db8::1]:4711", "[2001:db8::1]:5"},
		{"10.0.0.1:5", "::ffff:192.0.2.1", "192.0.2.1:5"},
		{"10.0.0.1:5", "198.51.100.1", "trusted:198.51.100.1:5"},
		{"trusted:10.0.0.2:5", "192.0.2.1", "192.0.2.1:5"},
		{"10.0.0.1:5", "127.0.0.1, unknown", "10.0.0.1:5"},
		{"10.0.0.1:5", "", "10.0.0.1:5"},
		{"192.0.2.1:5", "127.0.0.1", "192.0.2.1:5"},
		{"192.0.2.1:5", "127.0.0.1, 10.0.0.1", "192.0.2.1:5"},
	} {
		r, seen := httptest.NewRequest(http.MethodGet, "/", nil), ""
		r.RemoteAddr, r.Header["X-Forwarded-For"] = c.peer, strings.Split(c.header, "\n")
		callers.Forwarded(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen = r.RemoteAddr })).ServeHTTP(nil, r)
		require.Equal(t, c.want, seen, "%+v", c)
	}
}

func TestProxyHasAnyNumberOfConnections(t *testing.T) {
	source := func(string) (netip.Prefix, bool) { return netip.MustParsePrefix("127.0.0.1/32"), true }
	limitedPort(t, 520, Callers{Source: source, Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/24")}}).fill(perSource + 1)
}

func TestHeadersAreBounded(t *testing.T) {
	p := limitedPort(t, 8, Callers{})
	header := func(size int) string { return "Cookie: " + strings.Repeat("a", size) + "\r\n" }
	require.Equal(t, http.StatusOK, p.status(p.connect(), header(maxHeaders-1000), ""))
	require.Equal(t, http.StatusRequestHeaderFieldsTooLarge, p.status(p.connect(), header(2*maxHeaders), ""))
}
