package listen

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// indirect are the headers that proxies and browsers add. Those call from the loopback on behalf of strangers.
var indirect = []string{"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Origin"}

// Address is that of a request's peer, trusted or not. It is invalid, and in no range, if the request has not come by TCP.
func Address(r *http.Request) netip.Addr {
	peer, _ := netip.ParseAddrPort(strings.TrimPrefix(r.RemoteAddr, trustedPrefix))
	return peer.Addr().Unmap().WithZone("")
}

// IsFrom says whether a request comes from one of the ranges, or from a program on this machine.
func IsFrom(r *http.Request, ranges []netip.Prefix) bool {
	address := Address(r)
	if within(ranges, address) {
		return true
	}
	passedOn := slices.ContainsFunc(indirect, func(name string) bool { return len(r.Header.Values(name)) > 0 })
	return address.IsLoopback() && !passedOn
}
