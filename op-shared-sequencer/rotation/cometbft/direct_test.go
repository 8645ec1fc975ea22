package cometbft

import (
	"context"
	"crypto/rand"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
)

// withContent gives subblocks a size that does not compress.
func (c *cluster) withContent(size int) {
	content := make([]byte, size)
	_, _ = rand.Read(content)
	for _, o := range c.ops {
		o.prepare = func(m *fakeMachine, _ *Config) { m.content = content }
	}
}

// seesDirect says whether so many peers of an operator have said that they need no relays.
func (o *operator) seesDirect(n int) bool {
	node := o.rotation.node.Load()
	if node == nil {
		return false
	}
	relayed := func(p p2p.Peer) bool { return p.Get("ConsensusReactor.direct") != true }
	return len(slices.DeleteFunc(node.Switch().Peers().Copy(), relayed)) == n
}

// Without the patch, each operator passes a leader's parts on to the others. On a slow host a peer would ask for them, so
// a wiretap between two operators drops such requests.
func TestOnlyTheLeaderSendsParts(t *testing.T) {
	t.Parallel()
	const first, last = 2, 7
	c := newCluster(t, 3, 3, steady)
	c.withContent(200 << 10)
	c.configure(func(cfg *Config) { cfg.Public = true })
	sender, receiver := c.ops[0], c.ops[1]
	var sent [last + 1]atomic.Bool
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	tap := &wiretap{honest: sender, inner: receiver, listener: listener}
	tap.heard = func(m message) {
		if part := m.consensus().GetBlockPart(); part != nil {
			sent[part.Height].Store(true)
		}
	}
	tap.said = func(m message) {
		if m.consensus().GetNewValidBlock() == nil {
			tap.send(m)
		}
	}
	tap.serve(t)
	sender.peers[0], receiver.peers = receiver.keys.NodeID+"@"+listener.Addr().String(), receiver.peers[1:]

	c.stopAfter(first - 1)
	c.start()
	for height := first; height <= last; height++ {
		c.reach(height - 1)
		c.wait("the sender to know that its peer needs no relay, and is not behind", func() bool {
			if !sender.seesDirect(2) {
				return false
			}
			peer := sender.rotation.node.Load().Switch().Peers().Get(p2p.ID(receiver.keys.NodeID))
			return peer != nil && peer.Get(types.PeerStateKey).(*consensus.PeerState).GetHeight() == int64(height)
		})
		c.stopAfter(height)
	}
	c.reach(last)
	order, _ := sender.machine.history()
	own := 0
	for height := first; height <= last; height++ {
		if sent[height].Load() {
			require.Equal(t, sender.address(), leaderOf(order[height-1]), "it has passed on parts of height %d", height)
			own++
		}
	}
	require.Positive(t, own, "the wiretap has seen no parts")
	c.same()
}

// Each of the three is needed for a quorum, and two have no connection to each other.
func TestBlocksReachWhoHasNoLinkToTheLeader(t *testing.T) {
	t.Parallel()
	for name, misleads := range map[string]bool{"by relays": false, "on request": true} {
		t.Run(name, func(t *testing.T) {
			w, proxied := through(t, 0)
			c := newCluster(t, 3, 3, proxied, steady)
			c.withContent(200 << 10)
			left, middle, right := c.ops[0], c.ops[1], c.ops[2]
			w.proxies[[2]*operator{left, right}].setCut(true)
			w.proxies[[2]*operator{right, left}].setCut(true)
			for _, o := range c.ops {
				o.open()
				for _, p := range c.ops {
					if misleads && p != o { // as if the leader withheld its block
						o.believesConnected(p)
					}
				}
				require.NoError(t, o.rotation.Start(context.Background()))
			}
			c.wait("what the nodes say of their links", func() bool { return left.seesDirect(1) && (!misleads || middle.seesDirect(2)) })
			c.advance(1)
			c.awaitTurns(left, right)
			c.same()
		})
	}
}

// phantom is a connection that does not exist.
type phantom struct {
	p2p.Peer
	id p2p.ID
}

func (p phantom) ID() p2p.ID    { return p.id }
func (phantom) IsRunning() bool { return true }

func (o *operator) believesConnected(to *operator) {
	id := p2p.ID("phantom of " + to.name)
	greeting, err := crypto.Sign(gossip.GreetingDigest(o.genesis.ID(), id).Bytes(), to.key)
	require.NoError(o.t, err)
	require.NoError(o.t, o.row(gossip.Greeting).Handle(phantom{id: id}, greeting))
}
