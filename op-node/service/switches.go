package service

import (
	"github.com/ethereum/go-ethereum/log"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/switches"
)

// withSwitches returns copies of the nodes' configurations, with which they keep what their administrator switches.
func withSwitches(nodes nodeConfigs, store *switches.Store, l log.Logger) nodeConfigs {
	return changed(nodes, func(id eth.ChainID, c *opnodeconfig.Config) {
		c.Administration = &switches.Administration{Store: store, Chain: id.ToBig().Uint64(), Log: l}
	})
}
