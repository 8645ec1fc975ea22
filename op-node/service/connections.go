package service

import (
	"net/http"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
)

// KeepConnections has the default HTTP transport, which op-supernode's client uses, keep more than two idle
// connections to one host. All chains ask L1 at the same moments. With Go's default of two, all other
// connections would be dialled again each time, with a new TLS handshake. Those to a lost machine end
// within seconds. Call it first in a main function.
func KeepConnections() {
	if t, ok := http.DefaultTransport.(*http.Transport); ok {
		keepConnections(t)
	}
}

func keepConnections(t *http.Transport) {
	t.MaxIdleConnsPerHost, t.DialContext = t.MaxIdleConns, tcp.Dial
}
