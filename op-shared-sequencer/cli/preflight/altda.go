package preflight

import (
	"context"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/daserver"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// daServers asks the DA server of each chain with Alt-DA. One that is not given is a mistake already.
func (c *checker) daServers(ctx context.Context, cfg *config.Config) {
	for _, id := range cfg.Host.Chains {
		n := cfg.Nodes[eth.ChainIDFromUInt64(id)]
		if n == nil || !n.Rollup.AltDAEnabled() || !daserver.IsURL(n.AltDA.DAServerURL) {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, c.opts.Timeout)
		err := daserver.Ask(asking, n.AltDA.DAServerURL, n.Rollup.AltDAConfig)
		cancel()
		if err != nil {
			// Only a warning: the protocol leaves open how a server refuses a commitment of another type.
			c.warn("chain %d: its DA server does not answer as a healthy one does (%s): no block becomes safe unless op-node can read from it", id, err)
			continue
		}
		c.unchecked("chain %d: whether its DA server, which answers, has this chain's batches: see that the safe head in status advances", id)
	}
}
