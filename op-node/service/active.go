package service

import (
	"github.com/ethereum-optimism/optimism/op-node/rollup/driver"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// activeLag is how many blocks an active operator's head may be behind the agreed one.
const activeLag = 10

// setSequencer is a chain's sequencer at a node of a set. Upstream calls Active only for admin_sequencerActive, by
// which batchers and proposers choose among their nodes: they have to leave one that the set goes on without.
type setSequencer struct {
	*chains.Driver
	sh    *shared
	chain sequence.ChainID
}

func (sh *shared) Factory(chain sequence.ChainID) driver.SequencerFactory {
	factory := sh.core.Factory(chain)
	if sh.comet == nil {
		return factory
	}
	return func(p *driver.SequencerParts) sequencing.SequencerIface {
		return setSequencer{factory(p).(*chains.Driver), sh, chain}
	}
}

func (s setSequencer) Active() bool {
	agreement := s.sh.comet.Status()
	agreed, _, _ := s.sh.ledger.Head(s.chain)
	for _, c := range s.sh.core.Status() {
		if c.Chain == s.chain {
			return s.Driver.Active() && keepsUp(&agreement, &c, agreed.Number)
		}
	}
	return false
}

// keepsUp says whether this node has a chain's agreed blocks, and will get the next ones. Whether the chain can be
// built on does not count: one that has reached max-safe-lag needs its batcher to go on.
func keepsUp(a *cometbft.Status, c *chains.Status, agreed uint64) bool {
	if !a.Running || a.Syncing || a.Quorum.Lost {
		return false
	}
	return c.Reason.Cause != chains.EngineFault && c.Head.Number+activeLag >= agreed
}
