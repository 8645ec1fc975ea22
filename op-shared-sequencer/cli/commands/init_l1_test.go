package commands

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// op-node gets the lists, and op-batcher the first endpoint.
func TestInitWithEndpointLists(t *testing.T) {
	dir := t.TempDir()
	const l1, beacon = "http://127.0.0.1:1/?a=1,2,ws://127.0.0.1:3", "http://127.0.0.1:2,http://127.0.0.1:4"
	initIn(t, dir, "--l1", l1, "--l1-beacon", beacon).ok(t)
	env := accepted(t, dir)
	require.Equal(t, l1, env["OP_SUPERNODE_L1_ETH_RPC"])
	require.Equal(t, beacon, env["OP_SUPERNODE_L1_BEACON"])
	batcher, err := envfile.Read(filepath.Join(dir, "op-batcher-10.env"))
	require.NoError(t, err)
	require.Equal(t, "http://127.0.0.1:1/?a=1,2", batcher["OP_BATCHER_L1_ETH_RPC"])
}
