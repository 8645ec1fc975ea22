package preflight

import (
	"maps"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// signers asks the remote signers. That of the consensus key dials op-node, so only status can tell about it.
func (c *checker) signers(cfg *config.Config) {
	all := cfg.RemoteKeys()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := all[name].Check(); err != nil {
			c.add(Finding{Starts: true}, "the %s: %s", name, err)
		} else {
			c.fine("the %s: %s answers", name, all[name])
		}
	}
}
