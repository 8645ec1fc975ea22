package service

import (
	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// nodeConfigs are the configurations of the virtual nodes.
type nodeConfigs = map[eth.ChainID]*opnodeconfig.Config

// changed returns copies of them, each after a change. The originals belong to the service's caller.
func changed(nodes nodeConfigs, change func(eth.ChainID, *opnodeconfig.Config)) nodeConfigs {
	out := nodeConfigs{}
	for id, original := range nodes {
		c := *original
		if dialed, ok := c.L2.(*opnodeconfig.L2EndpointConfig); ok {
			c.L2 = new(*dialed)
		}
		change(id, &c)
		out[id] = &c
	}
	return out
}
