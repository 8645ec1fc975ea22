package service

import (
	"slices"

	"github.com/ethereum/go-ethereum/log"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sync"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// withAgreedBlocksOnly returns copies of the nodes' configurations, in which the chains of a set have none of the
// features by which upstream takes blocks from elsewhere. They are switched off, not refused, so that the flags of a
// replica still start an operator. Package chains closes gossip and admin_postUnsafePayload.
func withAgreedBlocksOnly(nodes nodeConfigs, s *config.SharedSequencer, l log.Logger) nodeConfigs {
	if s.Rotation == config.Solo {
		return nodes
	}
	return changed(nodes, func(id eth.ChainID, c *opnodeconfig.Config) {
		inSet := slices.ContainsFunc(s.Chains, func(own sequence.ChainID) bool { return own.ID() == id })
		if !inSet {
			return
		}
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
	})
}
