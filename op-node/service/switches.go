package service

import (
	"maps"

	"github.com/ethereum/go-ethereum/log"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/switches"
)

// withSwitches returns copies of the nodes' configurations, with which they keep what their administrator switches.
func withSwitches(nodes map[eth.ChainID]*opnodeconfig.Config, store *switches.Store, l log.Logger) map[eth.ChainID]*opnodeconfig.Config {
	out := maps.Clone(nodes)
	for id, n := range nodes {
		c := *n
		c.Administration = &switches.Administration{Store: store, Chain: id.ToBig().Uint64(), Log: l}
		out[id] = &c
	}
	return out
}
