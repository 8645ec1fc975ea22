package cometbft

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// An operator comes back with another node key and address, and is later cut off. The other three never restart.
func TestPeersChange(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, leisurely)
	stay, moved := c.ops[:3], c.ops[3]
	list := func(ops []*operator) {
		var peers []string
		for _, o := range ops {
			peers = append(peers, o.keys.NodeID+"@"+o.addr)
		}
		for _, o := range stay {
			require.NoError(t, o.rotation.SetPeers(peers))
			require.Equal(t, len(ops)-1, o.rotation.Status().Configured)
		}
	}
	connected := func(n int) {
		c.wait(fmt.Sprintf("%d connections", n), func() bool { return len(moved.rotation.Status().Peers) == n })
	}
	c.start()
	c.reach(3)
	moved.stop()
	require.NoError(t, os.Remove(filepath.Join(moved.dir, signing.NodeKeyFile)))
	var err error
	moved.keys, err = InitKeys(moved.dir)
	require.NoError(t, err)
	moved.addr = freeAddresses(t, 1)[0]
	moved.peers = nil // the others have to dial
	moved.prepare = func(_ *fakeMachine, cfg *Config) { cfg.Public = true }
	moved.start()
	for range 2 {
		list(c.ops)
		connected(3)
		c.advance(3)
		list(stay)
		connected(0)
	}
	moved.stop()
	c.advance(3)
	c.same()
}

func TestBadPeersChangeNothing(t *testing.T) {
	var many []string
	for i := range 4*operators.MaxOperators + 1 {
		many = append(many, fmt.Sprintf("%040x@127.0.0.1:1", i))
	}
	l := gossip.NewPeers("", false)
	require.NoError(t, l.Set(many[:4*operators.MaxOperators]))
	require.ErrorContains(t, l.Set(many), "one too many")
	require.ErrorContains(t, l.Set([]string{many[0], many[0]}), "there already")
	require.ErrorContains(t, l.Set([]string{many[0], "127.0.0.1:1"}), "nodeID@host:port")
	require.Len(t, l.All(), 4*operators.MaxOperators)
}

// An operator's machine is lost without a word to its peers, and it returns at another address.
func TestLostMachineReturns(t *testing.T) {
	t.Parallel()
	w, proxies := through(t, 0)
	c := newCluster(t, 4, 4, leisurely, proxies)
	lost := c.ops[3]
	connected := func() bool { return len(lost.rotation.Status().Peers) == 3 }
	c.start()
	c.reach(3)
	c.wait("all connections", connected)
	for pair, p := range w.proxies {
		if pair[0] == lost || pair[1] == lost {
			p.lose()
		}
	}
	lost.stop()
	lost.addr = freeAddresses(t, 1)[0]
	lost.start()
	c.advance(3)
	c.wait("all connections again", connected)
	c.same()
}
