package embedded_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/p2p"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/mempool"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// The first operator's settings name both others. It restarts without an op-node, and they dial it.
func TestRemovedOperatorStaysUntrusted(t *testing.T) {
	t.Parallel()
	o := newOperators(t, 3)
	o.meet()
	trusted := func() (peers []int) {
		wait.Until(t, func() bool { return o.nodes[0].Peers() == 2 }, "both peers")
		for i, n := range o.nodes {
			isTrusted := func(p *p2p.Peer) bool { return p.ID() == n.Enode().ID() && p.Trusted() }
			if slices.ContainsFunc(o.nodes[0].Stack().Server().Peers(), isTrusted) {
				peers = append(peers, i)
			}
		}
		return peers
	}
	restart := func(change func()) {
		o.stop(0)
		change()
		o.start(0)
	}
	apply := func(trust mempool.Trust) {
		client := mempool.Patched(engine.FrontOf(o.nodes[0].Engine()).(engine.RPCFront))
		require.NoError(t, client.Apply(o.ctx, trust))
		restart(func() {})
	}
	second, third := o.nodes[1].Enode().URLv4(), o.nodes[2].Enode().URLv4()

	apply(mempool.Trust{Former: []string{third}})
	require.Equal(t, []int{1}, trusted())
	apply(mempool.Trust{Operators: []string{third}, Complete: true})
	require.Equal(t, []int{2}, trusted())
	apply(mempool.Trust{Former: []string{second, third}})
	key := o.cfgs[0].P2P.Key
	restart(func() { o.cfgs[0].P2P.Key = nodeKey(t, 9) })
	require.Equal(t, []int{1, 2}, trusted(), "another node on a copy of the directory")
	restart(func() {
		o.cfgs[0].P2P.Key = key
		require.NoError(t, os.Truncate(filepath.Join(o.cfgs[0].DataDir, "geth", "poolpeers.json"), 0))
	})
	require.Empty(t, trusted(), "after a power loss")
}
