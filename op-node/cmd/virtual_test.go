package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/p2p"
)

func TestVirtualNodesListenWhereTheyAreTold(t *testing.T) {
	c, _, err := parse(t, mainnets(t, "--disable-p2p=false", "--vn.all.p2p.no-discovery", "--vn.all.p2p.bootnodes=", "--vn.all.p2p.listen.ip=127.0.0.1")...)
	require.NoError(t, err)
	require.Len(t, c.Nodes, 2)
	for _, n := range c.Nodes {
		gossip := n.P2P.(*p2p.Config)
		require.NoError(t, gossip.Store.Close())
		gossip.DiscoveryDB.Close()
		require.Equal(t, "127.0.0.1", gossip.ListenIP.String())
		require.Equal(t, "127.0.0.1", n.Pprof.ListenAddr, "by default")
	}
}

func TestIneffectiveFlagsAreNamed(t *testing.T) {
	_, out, err := parse(t, mainnets(t)...)
	require.NoError(t, err)
	require.NotContains(t, out, "no effect")
	_, out, err = parse(t, mainnets(t, "--vn.all.l1.trustrpc", "--vn.10.rpc.enable-admin", "--vn.all.p2p.priv.path=key")...)
	require.NoError(t, err)
	for _, name := range []string{"l1.trustrpc", "rpc.enable-admin", "p2p.priv.path"} {
		require.Regexp(t, "no effect.*flag="+name, out)
	}
}
