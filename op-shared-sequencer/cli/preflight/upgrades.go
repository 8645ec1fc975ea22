package preflight

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func (c *checker) risks(risks ...upgrades.Risk) {
	for _, r := range risks {
		c.add(Finding{Warning: r.Level < upgrades.Certain}, "%s", r.Text)
	}
}

// schedule asks a client that is known to answer for its forks. It returns nil if the client does not tell them.
func (c *checker) schedule(ctx context.Context, who string, at upgrades.Endpoint) *upgrades.Schedule {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	s, err := at.Schedule(ctx)
	if err != nil {
		c.unchecked("%s does not tell its upgrades (%s): follow their announcements yourself", who, err)
	}
	return s
}

func (c *checker) l1Upgrades(ctx context.Context, cfg *config.Config, url string, l1 uint64) {
	s := c.schedule(ctx, "L1", upgrades.Endpoint{URL: url})
	for _, id := range cfg.Host.Chains {
		if n := cfg.Nodes[eth.ChainIDFromUInt64(id)]; s != nil && n != nil && n.Rollup.L1ChainID.Uint64() == l1 {
			c.risks(s.OfL1(id, n.L1ChainConfig, time.Now())...)
		}
	}
}

func (c *checker) clientUpgrades(ctx context.Context, chain *rollup.Config, at upgrades.Endpoint) {
	if s := c.schedule(ctx, "the client of chain "+chain.L2ChainID.String(), at); s != nil {
		c.risks(s.OfClient(chain, time.Now())...)
	}
}

func (c *checker) clientRelease(ctx context.Context, cfg *config.Config, client upgrades.Client) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	risks, err := client.OfRelease(ctx)
	chain := sequence.ChainID(client.Chain.L2ChainID.Uint64())
	refused := cfg.SharedSequencer.Engines[chain].URL == client.Engine.URL && !slices.Contains(c.answering, chain) // an error says why
	if err != nil && !refused {
		c.unchecked("whether %s is too old an op-reth (%s): compare its version with docs/engines.md#versions", client, err)
	}
	c.risks(risks...)
}

func (c *checker) vaults(ctx context.Context, cfg *config.Config, id sequence.ChainID, at upgrades.Endpoint) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	text, err := stake.VaultsAtRisk(ctx, id, at, upgrades.Endpoint{URL: endpoints.Best(ctx, cfg.Host.L1NodeAddr)})
	if text != "" {
		c.add(Finding{Starts: true}, "%s", text)
	}
	if err != nil {
		c.unchecked("chain %s: whether its fee vaults pay an old fee share (%s): check again when L1 and its client answer", id, err)
	}
}

// replaced compares with the op-node that a chain has now. n is its place in the list, as a URL may contain credentials.
func (c *checker) replaced(whole context.Context, cfg *config.Config, n int, old upgrades.Endpoint) {
	ctx, cancel := context.WithTimeout(whole, c.opts.Timeout)
	defer cancel()
	var answer json.RawMessage
	if err := old.Call(ctx, &answer, "optimism_rollupConfig"); err != nil {
		c.wrong("--replaces: URL %d: %s: expected an op-node's RPC, with /<chain ID> at an op-supernode", n, err)
		return
	}
	theirs, unknown, err := upgrades.Parse(answer)
	if err != nil || theirs.L2ChainID == nil {
		c.wrong("--replaces: URL %d: the answer to optimism_rollupConfig is no rollup config", n)
		return
	}
	id := theirs.L2ChainID
	ours := cfg.Nodes[eth.ChainIDFromBig(id)]
	if ours == nil {
		c.wrong("--replaces: URL %d: it is an op-node of chain %s, for which there are no valid settings", n, id)
		return
	}
	before := len(c.found)
	interopTime := upgrades.TakeInterop(unknown)
	theirs.LagoonTime = cmp.Or(theirs.LagoonTime, interopTime)
	differences := upgrades.Compare(&ours.Rollup, theirs)
	compared := "the rollup config"
	if ours.Rollup.ChainOpConfig == nil || theirs.ChainOpConfig == nil {
		compared += " without chain_op_config"
	}
	if theirs.LagoonTime != nil {
		compared += ", and the dependency set"
		var set *depset.StaticConfigDependencySet
		if err := old.Call(ctx, &set, "optimism_dependencySet"); err != nil || set == nil {
			c.unchecked("chain %s: the old op-node does not tell its dependency set (optimism_dependencySet): compare it with --dependency-set yourself", id)
		} else {
			differences = append(differences, upgrades.CompareSets(ours.DependencySet, set)...)
		}
	}
	for _, d := range differences {
		c.risks(upgrades.Riskf(upgrades.Certain, id, "%s is %s, and %s at the old op-node: expected the same", d.Setting, d.Ours, d.Theirs))
	}
	c.risks(upgrades.Unknown(id, "the old op-node", unknown, time.Now())...)
	if len(c.found) == before { // so every read has succeeded
		c.fine("chain %s: the old op-node has the same settings, as far as its RPC tells them: %s", id, compared)
	}
	c.oldHistory(whole, cfg, &ours.Rollup, old)
}
