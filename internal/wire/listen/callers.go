package listen

import (
	"net/http"
	"net/netip"
	"slices"
)

// indirect are the headers that proxies and browsers add. Those call from the loopback on behalf of strangers.
var indirect = []string{"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Origin"}

// IsFrom says whether a request comes from one of the ranges, or from a program on this machine.
func IsFrom(r *http.Request, ranges []netip.Prefix) bool {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	address := peer.Addr().Unmap().WithZone("")
	if slices.ContainsFunc(ranges, func(p netip.Prefix) bool { return p.Contains(address) }) {
		return true
	}
	passedOn := slices.ContainsFunc(indirect, func(name string) bool { return len(r.Header.Values(name)) > 0 })
	return address.IsLoopback() && !passedOn
}
