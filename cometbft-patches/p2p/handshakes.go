package p2p

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// handshakes bounds the inbound connections that are no peers yet. Nothing tells an operator's from a stranger's before its
// handshake has ended, so a new one never waits: the address that has the most loses its oldest.
type handshakes struct {
	most int // 0: no limit

	mu   sync.Mutex
	open []handshaking // oldest first
}

type handshaking struct {
	conn net.Conn
	from netip.Prefix // an IPv4 address, or the /64 that one user has in IPv6
}

// enter counts a connection until leave is called.
func (h *handshakes) enter(c net.Conn) (leave func()) {
	at, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	ip := at.Addr().Unmap()
	from, _ := ip.Prefix(min(ip.BitLen(), 64))
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = append(h.open, handshaking{c, from})
	if h.most > 0 && len(h.open) > h.most {
		h.evict()
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.open = slices.DeleteFunc(h.open, func(o handshaking) bool { return o.conn == c })
	}
}

func (h *handshakes) evict() {
	counts, victim := map[netip.Prefix]int{}, 0
	for _, o := range h.open {
		counts[o.from]++
	}
	for i, o := range h.open {
		if counts[o.from] > counts[h.open[victim].from] {
			victim = i
		}
	}
	_ = h.open[victim].conn.Close()
	h.open = slices.Delete(h.open, victim, victim+1)
}
