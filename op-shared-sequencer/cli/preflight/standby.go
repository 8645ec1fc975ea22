package preflight

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// maxHeadDelay is how late a node's next block may be before a hand-over. The chains would pause while it catches up.
const maxHeadDelay = 10 * time.Second

// standby is a node whose set has yet to take its chains over. What would make that fail is an error here, and no warning.
type standby struct {
	identity handover.Identity
	first    bool
	clients  handover.Clients
}

// findStandby sets c.standby, if the node is one.
func (c *checker) findStandby(s *config.SharedSequencer) {
	a := &s.Agreement
	if a.TakeOverFrom == "" || a.Operators == nil {
		return
	}
	past, err := handover.Dir(s.DataDir).Past(a.Operators.ID())
	if err == nil && past == handover.Joined {
		return
	}
	var identity handover.Identity
	if err == nil {
		identity, err = handover.ReadIdentity(config.ConsensusDir(s.DataDir))
	}
	if err != nil {
		c.wrong("--%s: %s", flags.TakeOverFrom.Name, err)
		return
	}
	c.standby = &standby{identity: identity, first: identity.NodeID() == a.TakeOverFrom, clients: handover.Clients{}}
	for id, e := range s.Engines {
		c.standby.clients[id] = upgrades.Endpoint{URL: e.URL, JWT: (*[32]byte)(&e.JWT)}
	}
	if c.standby.first && past != handover.SequencedAlone {
		c.wrong("--%s names this node, and %s has no ledger of a solo operator: expected the data of the op-node that sequences now", flags.TakeOverFrom.Name, s.DataDir)
	}
}

// beforeHandover asks the node itself, its clients and its peers.
func (c *checker) beforeHandover(ctx context.Context, cfg *config.Config, expected protocol.Settings) {
	s := &cfg.SharedSequencer
	c.ownStandby(ctx, s)
	c.ownHeads(ctx, cfg)
	c.mempools(ctx, s)
	addresses, err := s.Agreement.AllPeers()
	if err != nil {
		return // the error is among those of the configuration
	}
	if s.Agreement.Lists(cometbft.FollowerPrefix) {
		c.unchecked("the followers, which nobody dials: run this command at each of them")
	}
	absent := s.Agreement.Operators.Operators
	if key := s.Agreement.Operator(); key != nil {
		absent = slices.DeleteFunc(slices.Clone(absent), func(o operators.Operator) bool { return o.Address == key.Address() })
	}
	unknown := 0 // peers that have not said which operator they are
	for _, r := range c.askStandbys(ctx, s, addresses) {
		switch {
		case r.RunsSet:
			c.warn("peer %s runs the set already: run take-over here, with the first operator's hand-over", r.Peer)
			unknown++
		case r.Err != nil && strings.HasPrefix(r.Peer, s.Agreement.TakeOverFrom):
			c.unchecked("the first operator, %s, which answers only after a restart (%s): its hand-over checks the connection from its side", r.Peer, r.Err)
			unknown++
		case r.Err != nil:
			c.wrong("peer %s does not stand by: %s", r.Peer, r.Err)
			unknown++
		default:
			c.standbyPeer(ctx, cfg, r, expected)
			absent = slices.DeleteFunc(slices.Clone(absent), func(o operators.Operator) bool {
				return o.Address == r.Greeting.Operator && o.ConsensusKey == r.Greeting.ConsensusKey
			})
		}
	}
	if len(absent) > unknown {
		var names []string
		for _, o := range absent {
			names = append(names, o.Name)
		}
		c.wrong("no peer answers with the keys that the genesis file has for %s: expected every operator's card among the peers, and its node with those keys", strings.Join(names, " or "))
	}
}

func (c *checker) askStandbys(ctx context.Context, s *config.SharedSequencer, peers []string) []handover.Reply {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	return c.standby.identity.Ask(ctx, s.Agreement.Operators, peers)
}

// ownStandby checks that op-node has these settings, and so holds all its ports. The first operator's need not, as a restart would pause the chains.
func (c *checker) ownStandby(ctx context.Context, s *config.SharedSequencer) {
	host, port, _ := net.SplitHostPort(s.Agreement.Listen) // the configuration reports a malformed one
	own := c.standby.identity.NodeID() + "@" + net.JoinHostPort(reachable(host), port)
	switch err := c.askStandbys(ctx, s, []string{own})[0].Err; {
	case err == nil:
		c.fine("op-node stands by for the set %s", s.Agreement.Operators.Set)
	case !c.standby.first:
		c.wrong("op-node does not stand by with these settings: %s: start it, or restart it", err)
	case !c.opts.Ports: // which has probed all of them
		number, _ := strconv.Atoi(port)
		c.probe(listener{flags.ConsensusListen.Name, host, number}, "The set needs this port.")
	}
}

func (c *checker) ownHeads(ctx context.Context, cfg *config.Config) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	heads, err := c.standby.clients.Heads(ctx)
	if err != nil {
		c.wrong("the newest blocks cannot be read: %s", err)
		return
	}
	if c.current(cfg, "this node", heads) {
		c.fine("this node has the chains' newest blocks")
	}
}

// current reports the chains whose newest blocks a node lacks.
func (c *checker) current(cfg *config.Config, node string, heads handover.Blocks) bool {
	all := true
	for _, id := range cfg.SharedSequencer.Chains {
		n := cfg.Nodes[id.ID()]
		if n == nil {
			continue
		}
		head := heads[id]
		if late := time.Since(time.Unix(int64(head.Time+n.Rollup.BlockTime), 0)); late > maxHeadDelay {
			c.wrong("chain %s: %s is at block %d, %s behind the clock: let it sync, and check that it reaches the first operator's port for gossip", id, node, head.Number, late.Round(time.Second))
			all = false
		}
	}
	return all
}

func (c *checker) standbyPeer(ctx context.Context, cfg *config.Config, r handover.Reply, expected protocol.Settings) {
	name := r.Peer
	if o, ok := operators.NewSet(cfg.SharedSequencer.Agreement.Operators).Operator(r.Greeting.Operator); ok {
		name = o.Name
	}
	announced, err := protocol.DecodeAnnouncement(r.Greeting.Announcement)
	if err != nil {
		c.wrong("operator %s: its settings cannot be read: %s", name, err)
		return
	}
	if !r.Greeting.Voids {
		c.wrong("operator %s cannot void a hand-over that is abandoned: have it upgrade op-node", name)
	}
	c.compare(&peer{name, *announced}, expected)
	c.current(cfg, "operator "+name, r.Greeting.Heads)
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	for _, id := range cfg.SharedSequencer.Chains {
		head := r.Greeting.Heads[id]
		switch at, err := c.standby.clients.Position(ctx, id, head); {
		case err != nil:
			c.wrong("the blocks of operator %s cannot be compared with this node's: %s", name, err)
		case at == handover.Apart:
			c.wrong("chain %s: operator %s has another block %d than this node: compare the chain's files, and your L1 nodes", id, name, head.Number)
		}
	}
}

// mempools checks the clients that init could not connect itself.
func (c *checker) mempools(ctx context.Context, s *config.SharedSequencer) {
	if s.Agreement.Follower || len(s.Agreement.Operators.Operators) == 1 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	for _, id := range s.Chains {
		public := upgrades.Endpoint{URL: s.Engines[id].Public}
		if public.URL == "" {
			continue
		}
		var peers hexutil.Uint
		switch err := public.Call(ctx, &peers, "net_peerCount"); {
		case err != nil:
			c.unchecked("chain %s: whether its client has peers (%s): look at its log", id, err)
		case peers == 0:
			c.warn("chain %s: its client has no peers, so only this operator will include its transactions: connect it to the other operators' clients", id)
		}
	}
}
