package preflight

import (
	"errors"
	"syscall"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/verifiers"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// dependencySets compares the sets with the data directory. If there are several, it says which chains can exchange messages.
func (c *checker) dependencySets(cfg *config.Config) {
	layout, err := verifiers.Read(c.dataDir, cfg.Supernodes(), time.Now())
	if errors.Is(err, syscall.ENOTDIR) {
		return // that is a mistake already
	}
	if err != nil {
		c.wrong("%s", withoutOperation(err))
		return
	}
	c.layout = layout
	for _, p := range layout.Places {
		if err := layout.Mixed(p); err != nil {
			c.proofRisk("%s", err)
		}
		if len(layout.Places) > 1 {
			c.describe(p.Set)
		}
	}
}

func (c *checker) describe(set verifiers.Set) {
	switch {
	case set.Lagoon == nil:
		c.fine("dependency set %s: it has no Lagoon, and so no messages", set.Members)
	case len(set.Members) == 1:
		c.fine("dependency set %s: its chain is alone, and exchanges no messages", set.Members)
	default:
		c.fine("dependency set %s: its chains exchange messages with each other from %s on", set.Members, upgrades.When(*set.Lagoon))
	}
}

// callsBetweenSets warns of chains that have opted in to synchronous calls, and cannot call each other.
func (c *checker) callsBetweenSets(optedIn []uint64) {
	if c.layout == nil {
		return
	}
	var sets []verifiers.Set
	for _, p := range c.layout.Places {
		if p.Hosted.HasAny(optedIn) {
			sets = append(sets, p.Set)
		}
	}
	if len(sets) > 1 {
		c.warn("sync-chains has chains of the dependency sets %s and %s: synchronous calls work only within a set", sets[0].Members, sets[1].Members)
	}
}
