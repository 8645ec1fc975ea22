package service

import (
	"net/http"

	"github.com/ethereum/go-ethereum/rpc"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"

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

// withEngineOption returns copies of the nodes' configurations, which dial their engines with an option.
func withEngineOption(nodes nodeConfigs, option rpc.ClientOption) nodeConfigs {
	return changed(nodes, func(_ eth.ChainID, c *opnodeconfig.Config) {
		if dialed, ok := c.L2.(*opnodeconfig.L2EndpointConfig); ok {
			dialed.DialOption = option
		}
	})
}
