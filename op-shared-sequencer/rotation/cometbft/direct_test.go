package cometbft

import (
	"context"
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// withContent gives subblocks a size that does not compress, and leaders the time for it.
func (c *cluster) withContent(size int) {
	content := make([]byte, size)
	_, _ = rand.Read(content)
	for _, o := range c.ops {
		o.prepare = func(m *fakeMachine, cfg *Config) { m.content, cfg.Timeouts.Propose = content, 2*time.Second }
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

// With relays, four operators send a subblock nine times: three from the leader, and two from each of the others.
func TestOnlyTheLeaderSendsParts(t *testing.T) {
	const size, heights = 200 << 10, 4
	w, proxied := through(t, 20*time.Millisecond)
	c := newCluster(t, 4, 4, proxied)
	c.withContent(size)
	c.start()
	total := func() (sum int64) {
		for _, n := range w.sent() {
			sum += n
		}
		return sum
	}
	// On a busy machine some heights stall, and are relayed.
	for deadline := time.Now().Add(patience); ; {
		from, before := c.advance(1), total()
		c.advance(heights)
		copies := float64(total()-before) / float64((c.top()-from)*size)
		if copies < 4.5 {
			break
		}
		require.True(t, time.Now().Before(deadline), "a subblock is sent %.1f times", copies)
	}
	c.same()
}

// Each of the three is needed for a quorum, and two have no connection to each other.
func TestBlocksReachWhoHasNoLinkToTheLeader(t *testing.T) {
	for name, misleads := range map[string]bool{"by relays": false, "on request": true} {
		t.Run(name, func(t *testing.T) {
			w, proxied := through(t, 0)
			c := newCluster(t, 3, 3, proxied)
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
			from := c.advance(1)
			for _, o := range []*operator{left, right} {
				c.wait("a subblock of "+o.name, func() bool {
					order, _ := middle.machine.history()
					return slices.ContainsFunc(order[from:], func(s *sequence.Subblock) bool { return leaderOf(s) == o.address() })
				})
			}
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
