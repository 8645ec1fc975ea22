package commands

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSoloOperatorServesBlocksOnRequest(t *testing.T) {
	t.Chdir(t.TempDir())
	enodes := regexp.MustCompile(`enode://[0-9a-f]{128}@127.0.0.1:\d+`)
	require.NotRegexp(t, enodes, initIn(t, "solo").ok(t))
	require.Contains(t, content(t, "solo", "op-geth-10.env"), "GETH_MAXPEERS=0\n")

	told := enodes.FindAllString(run(t, "init", "--dir", "solo", "--force", "--listen", "geth-p2p=0.0.0.0:4000").ok(t), -1)
	require.Len(t, told, 2)
	require.Regexp(t, ":4001$", told[1])
	require.Regexp(t, "(?s)DISABLE_GOSSIP=true\n.*GETH_MAXPEERS=50\nGETH_PORT=4000\nGETH_NODEKEY=", content(t, "solo", "op-geth-10.env"), "peers get blocks, and not the mempool")
	require.Equal(t, told, enodes.FindAllString(run(t, "init", "--dir", "solo", "--force").ok(t), -1), "the replicas keep their peers")

	run(t, "init", "--dir", "solo", "--force", "--op-reth", printingReth(t)).ok(t)
	require.Subset(t, rethArgs(t, "solo", "op-reth-10.sh"), []string{"--port=4000", "--rollup.disable-tx-pool-gossip"})
}
