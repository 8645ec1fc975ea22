package service

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum-optimism/optimism/op-node/rollup/async"
	"github.com/ethereum-optimism/optimism/op-node/rollup/driver"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	// activeLag is how many blocks an active operator's head may be behind the agreed one.
	activeLag = 10
	// Without a quorum, a node is inactive for the last drainPause seconds of every drainCycle. The pause spans two of
	// op-batcher's default polls.
	drainCycle, drainPause = 60, 15
	// handOver is how long a node that cannot derive is inactive without a break.
	handOver = 2 * time.Minute
)

// driversCore is the part of sequencer.Sequencer that drivers and health checks use.
type driversCore interface {
	Factory(sequence.ChainID) driver.SequencerFactory
	Rules() slots.Rules
	Status() []chains.Status
}

// drivers makes the sequencers of the chains' drivers, and knows which of them batchers should use.
type drivers struct {
	*env
	core       driversCore
	comet      *cometbft.Rotation // nil if the operator is alone
	ledger     *ledger.Ledger
	l1Watch    *l1Watch
	sequencers sync.Map // by chain, the setSequencer of its newest driver
	stopping   atomic.Bool
}

// setSequencer is a chain's sequencer at a node of a set. Upstream calls Active only for admin_sequencerActive, by
// which batchers and proposers choose among their nodes: they have to leave one that the set goes on without.
type setSequencer struct {
	*chains.Driver
	node  *drivers
	chain sequence.ChainID
}

func (d *drivers) Factory(chain sequence.ChainID) driver.SequencerFactory {
	factory := d.core.Factory(chain)
	if d.comet == nil {
		return factory
	}
	return func(p *driver.SequencerParts) sequencing.SequencerIface {
		if n := d.all.Nodes[chain.ID()]; n.P2PEnabled() && n.P2PSigner == nil { // the owner's followers gossip
			keyless := *p
			keyless.Gossip = async.NoOpGossiper{}
			p = &keyless
		}
		s := setSequencer{factory(p).(*chains.Driver), d, chain}
		d.sequencers.Store(chain, s)
		return s
	}
}

// active is the answer of admin_sequencerActive at a node of a set.
func (d *drivers) active(chain sequence.ChainID) bool {
	s, ok := d.sequencers.Load(chain)
	return ok && s.(setSequencer).Active()
}

// behind says whether the set has gone on without this node. Its own ledger cannot tell.
func (d *drivers) behind() bool {
	return isBehind(d.comet.Lag()/uint64(d.core.Rules().Subblocks), d.troubles.Now())
}

// isBehind takes the lag in slots. That counts only the operators which the node knows, and one that needs a snapshot may know few.
func isBehind(lag uint64, troubles []trouble.Trouble) bool {
	return lag > activeLag || slices.ContainsFunc(troubles, func(t trouble.Trouble) bool { return t.Kind == trouble.Behind })
}

func (s setSequencer) Active() bool {
	if s.node.behind() {
		return false
	}
	agreement := s.node.comet.Status()
	for _, c := range s.node.core.Status() {
		if c.Chain == s.chain {
			agreed, _, _ := s.node.ledger.Head(s.chain) // after the head, so that it is never the older one
			if s.node.cfg.Agreement.Follower && !current(&c, agreed, s.node.ledger.Builds(s.chain, c.Head.Hash)) {
				return false
			}
			now := s.node.clock.Now()
			return s.Driver.Active() && servesBatchers(&agreement, &c, agreed.Number, now) && keepsBatcher(s.node.l1Watch.underived(s.chain, now))
		}
	}
	return false
}

// keepsBatcher says whether a node keeps its batcher after it has been unable to derive for some time. Such a node never
// tells the batcher that its batches are safe, and the batcher throttles the chain in the end. But the batcher's other nodes may
// be no better, and without an active one it posts nothing. So the node comes back, with pauses that send the batcher on.
func keepsBatcher(underived time.Duration) bool {
	if underived < handOver {
		return underived < l1Patience
	}
	return (underived-handOver)/time.Second%drainCycle < drainCycle-drainPause
}

// current says whether a follower would hand its batcher nothing but agreed blocks. Its engine
// may have brought others along. builtOn says that an agreed block has the head as its parent.
func current(c *chains.Status, agreed eth.BlockID, builtOn bool) bool {
	return c.Head.Hash == agreed.Hash || builtOn || c.Head.Hash == c.LocalSafe.Hash
}

// servesBatchers says whether this node has a chain's agreed blocks, and will get the next ones or has some left to post.
// Whether the chain can be built on does not count: one that has reached max-safe-lag needs its batcher to go on.
func servesBatchers(a *cometbft.Status, c *chains.Status, agreed uint64, now time.Time) bool {
	broken := c.Reason.Cause == chains.EngineFault || c.Reason.Cause == chains.Contradicted
	if !a.Running || broken || c.Head.Number+activeLag < agreed {
		return false
	}
	if !a.Quorum.Lost {
		return !a.Syncing
	}
	// The node cannot tell whether it is cut off or the whole set has halted. In a halt, batchers need an active node to
	// post the last blocks. If it is cut off, the pause sends them on: they might wait hours for their channel to close,
	// or for ever if the node has lost L1 too.
	paused := (now.Unix()-a.Quorum.AgreedAt.Unix())%drainCycle >= drainCycle-drainPause
	return c.LocalSafe.Number < c.Head.Number && !paused
}
