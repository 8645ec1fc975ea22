package network

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestMake(t *testing.T) {
	artifacts, err := genesis.FindArtifacts(".")
	require.NoError(t, err)
	gc := genesis.DevConfig(artifacts, 1_800_000_000, 901, 902)
	gc.Lean, gc.CacheDir = true, filepath.Join(filepath.Dir(filepath.Dir(artifacts)), "genesis")
	g, err := genesis.Build(t.Context(), gc)
	require.NoError(t, err)
	chains := filepath.Join(t.TempDir(), "genesis")
	require.NoError(t, g.Write(chains))

	node := func(t *testing.T, key int, power uint64) Node {
		return Node{Name: fmt.Sprint("op", key), Key: key, Power: power, Dir: t.TempDir(), L1: "http://l1:8545", Beacon: "http://l1:5052"}
	}
	manifest := func(t *testing.T, client devnet.EngineMode, nodes ...Node) Manifest {
		return Manifest{
			Genesis: chains, Chains: []uint64{901, 902}, L1BlockTime: 2, Client: client, Nodes: nodes,
			Set: "test", SetFile: filepath.Join(t.TempDir(), "operators.json"), Params: protocol.Default(),
		}
	}
	made := func(t *testing.T, m Manifest) *Network {
		n, err := Make(t.Context(), m)
		require.NoError(t, err)
		return n
	}
	text := func(t *testing.T, h *Home, name string) string {
		data, err := os.ReadFile(filepath.Join(h.Config, name))
		require.NoError(t, err)
		return string(data)
	}

	t.Run("the settings are init's", func(t *testing.T) {
		h := made(t, manifest(t, devnet.Process, node(t, 0, 1))).Homes[0]
		for file, c := range map[string]*Command{"op-node.env": h.Node, "op-geth-902.env": h.Clients[902]} {
			want, err := envfile.Read(filepath.Join(h.Config, file))
			require.NoError(t, err)
			require.Equal(t, want, c.Env)
		}
		require.Equal(t, h.URL(Auth, 902), h.Node.Get("vn.902.l2"))
		require.Equal(t, h.URL(SequencerRPC, 0), h.Clients[901].Get("rollup.interoprpc"))

		h.WithoutSharedSequencer()
		require.NotContains(t, fmt.Sprint(h.Node.Env), "SHARED_SEQUENCER")
		require.NotContains(t, fmt.Sprint(h.Clients[901].Env), "INTEROP")
	})

	t.Run("a set on several hosts grows", func(t *testing.T) {
		follower := node(t, 0, 0)
		follower.Follower = true
		m := manifest(t, devnet.Process, node(t, 0, 1), node(t, 1, 2), follower)
		m.Chains = m.Chains[:1]
		m.Route = func(from int, to Listener, addr string) string {
			return strings.Replace(addr, "127.0.0.1", fmt.Sprintf("%s-%d-%d.from%d", to.Port, to.Node, to.Chain, from), 1)
		}
		before := made(t, m)
		require.NotContains(t, text(t, before.Homes[0], "genesis/depset.json"), "902")

		m.Chains, m.Nodes = []uint64{901, 902}, append(m.Nodes, node(t, 2, 0))
		n := made(t, m)
		first, joiner := n.Homes[0], n.Homes[3]
		require.Equal(t, before.Homes[0].Operator, first.Operator)
		set, err := operators.LoadGenesis(m.SetFile)
		require.NoError(t, err)
		require.ElementsMatch(t, []operators.Operator{first.Operator, n.Homes[1].Operator}, set.Operators)
		require.Contains(t, text(t, first, "genesis/depset.json"), "902")
		require.Contains(t, text(t, first, "peers"), joiner.NodeID+"@consensus-3-0.from0:26656\n")
		require.Contains(t, text(t, first, "peers"), "follower:"+n.Homes[2].NodeID)
		require.Contains(t, text(t, n.Homes[2], "peers"), joiner.NodeID+"@consensus-3-0.from2:26656\n")
		require.Contains(t, text(t, first, "op-geth-902.toml"), "@geth-p2p-3-902.from0:30304")
		require.Equal(t, "http://geth-auth-0-902.from0:9552", first.Node.Get("vn.902.l2"))
		require.Equal(t, "http://rpc-0-0.from0:8570", first.Clients[902].Get("rollup.interoprpc"))
		require.Empty(t, first.Node.Get("shared-sequencer.gossip-key-file"))

		batcher, err := n.Batcher(902)
		require.NoError(t, err)
		require.Equal(t, "http://geth-http-2-902.from-1:9546", batcher.Get("l2-eth-rpc"))
		require.Regexp(t, `^http://node-rpc-2-0.from-1:\d+/sequencer/902$`, batcher.Get("throttle.additional-endpoints"))
	})

	for _, client := range []devnet.EngineMode{devnet.Stock, devnet.Reth} {
		t.Run(fmt.Sprint("op-node builds the blocks of ", client), func(t *testing.T) {
			alone := node(t, 0, 1)
			alone.Dir = filepath.Join(alone.Dir, "it's here")
			alone.Listen, err = Loopback(2)
			require.NoError(t, err)
			n := made(t, manifest(t, client, alone))
			h := n.Homes[0]
			require.Equal(t, fmt.Sprintf("901=ws://%s,902=ws://%s", h.Addr(Public, 901), h.Addr(Public, 902)), h.Node.Get("shared-sequencer.engines.public"))
			batcher, err := n.Batcher(901)
			require.NoError(t, err)
			require.Equal(t, h.URL(NodeRPC, 0)+"/sequencer/901", batcher.Get("throttle.additional-endpoints"))

			c := h.Clients[901]
			require.Contains(t, c.Get("ws.api"), "txpool")
			c.Set("http.port", 1).Replace(alone.Dir, "/config")
			require.Equal(t, "1", c.Get("http.port"))
			require.Equal(t, "/config/jwt.hex", c.Get("authrpc.jwtsecret"))
		})
	}
}
