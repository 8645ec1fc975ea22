package listen

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
)

// Share says how many connections a port may have now.
type Share func() int

// Public is the Share of the port for users. The ledger, consensus and the clients need descriptors too.
func Public() int { return tcp.Descriptors() / 4 }

// Private is the Share of any other port.
func Private() int { return tcp.Descriptors() / 32 }

// perSource is how many connections one address may have to a port.
const perSource = 512

// Callers says how the limits treat those who connect.
type Callers struct {
	// Source returns whom a connection counts for, or false for nobody. nil: there is no limit by address.
	Source func(remote string) (netip.Prefix, bool)
	// Trusted addresses forward for many users.
	Trusted []netip.Prefix
	// Proxies name their users in X-Forwarded-For. They may have any number of the connections.
	Proxies []netip.Prefix
	// Exempt are the methods that a full port still serves, as ByMethod takes them. So it does requests without a body.
	Exempt []string
}

// caller is the remote address of a connection, which every layer above it passes on.
type caller struct {
	*net.TCPAddr
	trusted, surplus bool
}

const trustedPrefix = "trusted:"

// IsTrusted says whether a request's remote address is among Callers.Trusted.
func IsTrusted(remote string) bool { return strings.HasPrefix(remote, trustedPrefix) }

// String is no IP address for a trusted caller, so no limit by address applies to it.
func (c caller) String() string {
	if c.trusted {
		return trustedPrefix + c.TCPAddr.String()
	}
	return c.TCPAddr.String()
}

// limited keeps accepting when it is full: only its request tells a health check from a stranger. Such surplus
// connections get one answer, and the oldest makes way for a new one.
type limited struct {
	*net.TCPListener
	Callers
	share Share

	mu       sync.Mutex
	total    int
	bySource map[netip.Prefix]int
	surplus  []*counted // oldest first
}

type counted struct {
	*net.TCPConn
	from  caller
	leave func()
}

func (c *counted) RemoteAddr() net.Addr { return c.from }

func (c *counted) Close() error {
	c.leave()
	return c.TCPConn.Close()
}

func (l *limited) Accept() (net.Conn, error) {
	raw, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	c := &counted{TCPConn: raw, from: caller{TCPAddr: raw.RemoteAddr().(*net.TCPAddr)}}
	ip := c.from.AddrPort().Addr().Unmap().WithZone("")
	c.from.trusted = within(l.Trusted, ip)
	if evicted := l.enter(c, within(l.Proxies, ip)); evicted != nil {
		_ = evicted.Close()
	}
	return c, nil
}

func (l *limited) enter(c *counted, proxy bool) (evicted *counted) {
	source, counts, most := netip.Prefix{}, false, l.share()
	if l.Source != nil && !proxy {
		source, counts = l.Source(c.from.String())
	}
	if c.from.trusted || l.Source != nil && !counts { // so that strangers cannot shut them out
		most += most / 4
	}
	c.leave = sync.OnceFunc(func() { l.leave(c, source) })
	l.mu.Lock()
	defer l.mu.Unlock()
	c.from.surplus = l.total >= most || counts && l.bySource[source] >= perSource
	if !c.from.surplus {
		l.total++
		l.bySource[source]++
		return nil
	}
	l.surplus = append(l.surplus, c)
	if len(l.surplus) > most/8+1 {
		return l.surplus[0]
	}
	return nil
}

func (l *limited) leave(c *counted, source netip.Prefix) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.from.surplus {
		l.surplus = slices.DeleteFunc(l.surplus, func(other *counted) bool { return other == c })
		return
	}
	l.total--
	l.bySource[source]--
	if l.bySource[source] == 0 {
		delete(l.bySource, source)
	}
}

type callerKey struct{}

func withCaller(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, callerKey{}, c.RemoteAddr())
}

// maxSurplusRequest is in bytes. Such a request is parsed before any rate limit has seen it.
const maxSurplusRequest = 80 << 10

// refuseSurplus needs withCaller.
func (c Callers) refuseSurplus(h http.Handler) http.Handler {
	refuse := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "too many connections, from your address or in all: close some, or use another node", http.StatusServiceUnavailable)
	})
	exempt := ByMethod(c.Exempt, h, refuse)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next := h
		if r.Context().Value(callerKey{}).(caller).surplus {
			w.Header().Set("Connection", "close")
			if next = exempt; r.ContentLength < 0 || r.ContentLength > maxSurplusRequest {
				next = refuse
			}
		}
		next.ServeHTTP(w, r)
	})
}
