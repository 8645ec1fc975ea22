package installed

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

func TestOtherUsersFindTheEndpoints(t *testing.T) {
	public := string(Public(map[string]string{
		"OP_SUPERNODE_L1_ETH_RPC": "https://l1.example/secret", "OP_SUPERNODE_RPC_ADDR": "0.0.0.0", "OP_SUPERNODE_RPC_PORT": "0x1d79",
		"OP_NODE_SHARED_SEQUENCER_RPC_ADDR": "::1",
	}))
	require.NotContains(t, public, "secret")
	settings, err := read("", func(name string) (map[string]string, error) {
		if name != PublicFile {
			return nil, fs.ErrPermission
		}
		f, err := envfile.Parse(public)
		return f.Values(), err
	})
	require.NoError(t, err)
	require.Equal(t, "http://127.0.0.1:7545", Node.URL(settings))
	require.Equal(t, "http://[::1]:8570", Sequencer.URL(settings))
}
