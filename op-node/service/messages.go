package service

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/external"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// openMessages opens the message history, and makes the executor that checks messages with it.
func (sh *shared) openMessages(cfg *config.Config) error {
	c := sh.cfg
	set, err := dependencySet(cfg.Nodes, c.Chains)
	if err != nil {
		return err
	}
	level, follows := c.ExternalLevel()
	if follows {
		sh.external = cfg.External()
	}
	own, others := messageRules(cfg, c.Chains), messageRules(cfg, sh.external)
	if sh.history, err = history.Open(historyConfig(cfg, slices.Concat(own, others), set, sh.log)); err != nil {
		return err
	}
	sh.closers = append(sh.closers, sh.history.Close)
	sh.executor, err = executor.New(executor.Config{DependencySet: set, Chains: own, External: others, History: sh.history})
	if err != nil {
		return err
	}
	sh.executor.SetLaterOnly(c.LaterMessagesOnly)
	for _, id := range sh.external {
		at, err := cfg.Client(id)
		if err != nil {
			return err
		}
		sh.followers = append(sh.followers, &external.Follower{
			Chain: id, Level: level, Settle: settleTime(cfg, id, level), History: sh.history, SetView: sh.executor.SetView, Log: sh.log,
			Dial: func(ctx context.Context) (external.Client, error) {
				return engine.Dial(ctx, sh.log, &cfg.Nodes[id.ID()].Rollup, at.URL, at.JWT, engine.Options{Standard: true})
			},
			Trouble: func(why string) { sh.troubles.Followed(id.String(), why) },
		})
	}
	return nil
}

// settleTime is how far apart operators may see a block of an external chain reach a level: gossip takes a moment, L1
// nodes differ by a block, and op-node asks for L1's finalized block only now and then.
func settleTime(cfg *config.Config, id sequence.ChainID, level eth.BlockLabel) time.Duration {
	switch {
	case cfg.SharedSequencer.Rotation == config.Solo:
		return 0
	case level == eth.Unsafe:
		return time.Second
	case level == eth.Safe:
		return ethereumSlot * time.Second
	}
	return ethereumSlot*time.Second + cfg.Nodes[id.ID()].L1EpochPollInterval
}

func messageRules(cfg *config.Config, chains []sequence.ChainID) (rules []executor.ChainConfig) {
	for _, id := range chains {
		r := &cfg.Nodes[id.ID()].Rollup
		rules = append(rules, executor.ChainConfig{
			ID: id, BlockTime: r.BlockTime, InteropTime: r.LagoonTime, Genesis: r.Genesis.L2, GenesisTime: r.Genesis.L2Time,
		})
	}
	return rules
}

// historyConfig is that of the message history, for chains with these rules.
func historyConfig(cfg *config.Config, rules []executor.ChainConfig, set depset.DependencySet, l log.Logger) history.Config {
	c := &cfg.SharedSequencer
	return history.Config{
		Dir: filepath.Join(c.DataDir, "messages"), Chains: rules, MessageExpiry: set.MessageExpiryWindow(), Margin: replaceableFor(cfg.Nodes, c.Chains), Log: l,
		Readers: liveReaders,
	}
}

// liveReaders is how many blocks a running op-node reads at a time into its history. Slots need the same client.
const liveReaders = 4
