package program

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"
)

func replace[T any](t *testing.T, at *T, value T) {
	before := *at
	*at = value
	t.Cleanup(func() { *at = before })
}

func TestFindsEndpoints(t *testing.T) {
	serve := func(answer string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, `{"jsonrpc":"2.0","id":1,`+answer+`}`)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	var before cli.BeforeFunc
	found := func(args ...string) (urls []string) {
		app := New("test", "", Env{Out: io.Discard, Err: io.Discard}, &cli.Command{
			Name: "show", Flags: FlagSet(RPCFlag, NodeRPCFlag, TimeoutFlag), Before: before, Action: func(c *cli.Context) error {
				urls = []string{c.String(RPCFlag.Name), c.String(NodeRPCFlag.Name)}
				return nil
			},
		})
		require.NoError(t, app.Run(append([]string{"test", "show"}, args...)))
		return urls
	}
	l1 := serve(`"error":{"code":-32601,"message":"no such method"}`)
	node := serve(`"result":"0x01"`)
	replace(t, &dirFlag.Value, t.TempDir())
	replace(t, &usualNodes, []string{l1, node})
	require.Equal(t, []string{RPCFlag.Value, node}, found(), "no settings, and L1 has op-node's default port")

	replace(t, &usualOperator, l1)
	replace(t, &usualDevnet, node)
	require.Equal(t, RPCFlag.Value, found()[0], "an operator's command never turns to a devnet")
	before = FindDevnet
	require.Equal(t, node, found()[0])
	require.Equal(t, l1, found("--rpc", l1)[0])
	usualOperator = node
	require.Equal(t, RPCFlag.Value, found()[0], "an operator comes first")
	usualOperator = l1

	settings := "OP_SUPERNODE_RPC_PORT=7645\r\nOP_NODE_SHARED_SEQUENCER_RPC_PORT=8670\r\n"
	require.NoError(t, os.WriteFile(filepath.Join(dirFlag.Value, "op-node.env"), []byte(settings), 0o600))
	own := []string{"http://127.0.0.1:8670", "http://127.0.0.1:7645"}
	require.Equal(t, own, found())
	require.Equal(t, own, found("--rpc", own[0]))
	require.Equal(t, []string{own[0], ""}, found("--node-rpc", ""))
	require.Equal(t, []string{"http://bob.example", NodeRPCFlag.Value}, found("--rpc", "http://bob.example"), "this machine's heads are not Bob's")
}
