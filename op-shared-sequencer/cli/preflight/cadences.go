package preflight

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// cadences warns of sequenced chains that never have a block in the same slot.
func (c *checker) cadences(cfg *config.Config) {
	chains := cadence.Chains{}
	for _, id := range cfg.SharedSequencer.Chains {
		if n := cfg.Nodes[id.ID()]; n != nil {
			chains[id] = cadence.Of(&n.Rollup)
		}
	}
	for _, id := range cfg.SharedSequencer.Chains {
		for _, text := range chains.Advice(id) {
			c.warn("%s", text)
		}
	}
}
