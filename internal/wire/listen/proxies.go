package listen

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Forwarded gives a request that has come through the Proxies the address of its user.
func (c Callers) Forwarded(next http.Handler) http.Handler {
	if len(c.Proxies) == 0 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		peer, _ := netip.ParseAddrPort(strings.TrimPrefix(r.RemoteAddr, trustedPrefix))
		if user, named := c.userOf(Address(r), r.Header.Values("X-Forwarded-For")); named {
			r = r.WithContext(r.Context()) // a copy
			r.RemoteAddr = caller{TCPAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(user, peer.Port())), trusted: within(c.Trusted, user)}.String()
		}
		next.ServeHTTP(w, r)
	})
}

// userOf reads the header from its end, where each proxy has added its own peer. What comes before the first address that is no
// proxy's, a stranger may have written.
func (c Callers) userOf(peer netip.Addr, header []string) (user netip.Addr, named bool) {
	user = peer
	for _, entry := range slices.Backward(strings.Split(strings.Join(header, ","), ",")) {
		before, readable := parseEntry(strings.TrimSpace(entry))
		if !within(c.Proxies, user) || !readable {
			break
		}
		user, named = before, true
	}
	return user, named
}

// parseEntry also takes an address with a port, as some balancers write it.
func parseEntry(text string) (netip.Addr, bool) {
	address, err := netip.ParseAddr(text)
	if withPort, noPort := netip.ParseAddrPort(text); noPort == nil {
		address, err = withPort.Addr(), nil
	}
	return address.Unmap().WithZone(""), err == nil
}

func within(ranges []netip.Prefix, address netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(p netip.Prefix) bool { return p.Contains(address) })
}
