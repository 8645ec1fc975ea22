package service

import (
	"maps"

	"github.com/ethereum/go-ethereum/log"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sync"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// withAgreedBlocksOnly returns copies of the nodes' configurations, in which the chains of a set have none of the
// features by which upstream takes blocks from elsewhere. They are switched off, not refused, so that the flags of a
// replica still start an operator. Package chains closes gossip and admin_postUnsafePayload.
func withAgreedBlocksOnly(nodes map[eth.ChainID]*opnodeconfig.Config, s *config.SharedSequencer, l log.Logger) map[eth.ChainID]*opnodeconfig.Config {
	if s.Rotation == config.Solo {
		return nodes
	}
	out := maps.Clone(nodes)
	for _, id := range s.Chains {
		c := *nodes[id.ID()]
		ignored := func(flag string) {
			l.Warn("Flag has no effect: a chain of a set takes blocks only from the agreement and from L1", "chain", id, "flag", flag)
		}
		if c.Sync.SyncMode == sync.ELSync {
			ignored(opnodeflags.SyncModeFlag.Name)
			c.Sync.SyncMode = sync.CLSync
			c.Sync.OffsetELSafe = 0
		}
		if c.Sync.FollowSourceEnabled() {
			ignored(opnodeflags.L2FollowSource.Name)
			c.Sync.L2FollowSourceEndpoint = ""
			c.Sync.NeedInitialResetEngine = false
		}
		if c.ExperimentalOPStackAPI {
			ignored(opnodeflags.ExperimentalOPStackAPI.Name)
			c.ExperimentalOPStackAPI = false
		}
		out[id.ID()] = &c
	}
	return out
}
