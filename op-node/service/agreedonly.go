package service

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/log"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sync"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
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

// checkSolo refuses to sequence alone on the data of a set, unless the operator asks for it: solo is the default, so
// forgetting the set's flags would fork the chains. After its first slot alone the data is no longer a set's.
func (sh *shared) checkSolo() error {
	if sh.cfg.Rotation != config.Solo || sh.cfg.LeaveSet {
		return nil
	}
	votes, err := sh.ledger.Agreement()
	if err != nil {
		return fmt.Errorf("reading the newest slot of the ledger: %w", err)
	}
	inSet := len(votes) > 0
	if _, _, ok := sh.ledger.Last(); !ok { // a corrupt ledger is moved away
		_, err := os.Stat(filepath.Join(config.ConsensusDir(sh.cfg.DataDir), "data", "blockstore.db"))
		inSet = err == nil
	}
	if !inSet {
		return nil
	}
	return fmt.Errorf("%s has the data of a set, and the rotation %s would fork its chains: start with --%s %s, or, if all operators have stopped for good, once with --%s",
		sh.cfg.DataDir, config.Solo, flags.Rotation.Name, config.CometBFT, flags.LeaveSet.Name)
}

// endHeight is sequencer.Deps.EndHeight. The ledger may still have slots of a set that this operator has left.
func (sh *shared) endHeight(agreement []byte) uint64 {
	a, err := cometbft.DecodeAgreement(agreement)
	if err != nil || sh.cfg.Rotation == config.Solo || a.Set.ID() != sh.cfg.Agreement.Operators.ID() {
		return 0
	}
	return a.Height
}
