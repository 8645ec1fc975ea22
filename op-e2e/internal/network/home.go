package network

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/setup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Home is what init has made for one node.
type Home struct {
	setup.Layout
	Node    *Command
	Clients map[uint64]*Command // by chain
	// NodeID and Operator are zero for an operator that is alone, and Operator also for a follower.
	NodeID   string
	Operator operators.Operator

	index int
	node  Node
	addrs map[Listener]string
}

// NodeDir has op-node's data.
func (h *Home) NodeDir() string { return filepath.Join(h.State, "node") }

// SequencerDir has the operator's key, the agreement's keys and the ledger.
func (h *Home) SequencerDir() string { return filepath.Join(h.NodeDir(), "shared-sequencer") }

// Addr is the host and port of NodeRPC, SequencerRPC or Metrics, or of a chain's Public or Auth, before any Route.
func (h *Home) Addr(port Port, chain uint64) string { return h.addrs[Listener{h.index, port, chain}] }

// URL is that of Addr.
func (h *Home) URL(port Port, chain uint64) string { return "http://" + h.Addr(port, chain) }

// NodeConfig reads Node as op-node does, for one that runs in this process.
func (h *Home) NodeConfig(l log.Logger) (cfg *config.Config, _ error) {
	app := cli.App{Flags: flags.ForApp(slices.Sorted(maps.Keys(h.Clients))), Action: func(c *cli.Context) (err error) {
		cfg, err = config.FromCLI(c, l)
		return err
	}}
	args := []string{"op-node"}
	for _, f := range app.Flags {
		for _, variable := range f.(cli.DocGenerationFlag).GetEnvVars() {
			if value, ok := h.Node.Env[variable]; ok {
				args = append(args, "--"+f.Names()[0]+"="+value)
			}
		}
	}
	err := app.Run(args)
	return cfg, err
}

// Loopback returns a Node.Listen with free ports of this machine, for up to six chains.
func Loopback(chains int) (listen []string, _ error) {
	for port, count := range map[Port]int{NodeRPC: 1, SequencerRPC: 1, Metrics: 1, Consensus: 1, Gossip: chains, Public: chains, Auth: chains, Pool: chains} {
		first, err := freeport.ReserveRow(count)
		if err != nil {
			return nil, err
		}
		listen = append(listen, fmt.Sprintf("%s=127.0.0.1:%d", port, first))
	}
	return listen, nil
}

// read takes a node's commands from init's files, and applies the manifest's overlay.
func (n *Network) read(h *Home) (err error) {
	m := &n.manifest
	if h.Node, err = readEnv(filepath.Join(h.Config, "op-node.env"), nodeVariable(m.Chains)); err != nil {
		return err
	}
	h.Clients, h.addrs = map[uint64]*Command{}, map[Listener]string{}
	note := func(port Port, chain uint64, c *Command, prefix string, byDefault int) {
		host := c.Get(prefix + ".addr")
		if host == "" || net.ParseIP(host).IsUnspecified() {
			host = "127.0.0.1"
		}
		h.addrs[Listener{h.index, port, chain}] = net.JoinHostPort(host, cmp.Or(c.Get(prefix+".port"), strconv.Itoa(byDefault)))
	}
	note(NodeRPC, 0, h.Node, "rpc", 0)
	note(SequencerRPC, 0, h.Node, "shared-sequencer.rpc", flags.RPCPort.Value)
	note(Batcher, 0, h.Node, "shared-sequencer.batcher", flags.BatcherPort.Value)
	note(Metrics, 0, h.Node, "metrics", 7300)
	for _, chain := range m.Chains {
		c, err := m.client(h, chain)
		if err != nil {
			return err
		}
		note(Public, chain, c, "http", 0)
		note(Auth, chain, c, "authrpc", 0)
		h.Clients[chain] = c
		n.reroute(c, h.index, h, Listener{h.index, SequencerRPC, 0})
	}
	if m.Client == devnet.Stock { // init leaves an op-geth without our patches to its operator
		var public []string
		for _, chain := range m.Chains {
			public = append(public, fmt.Sprintf("%d=ws://%s", chain, h.Addr(Public, chain)))
		}
		h.Node.Set(flags.EnginesPublic.Name, strings.Join(public, ","))
	}
	for _, chain := range m.Chains {
		n.reroute(h.Node, h.index, h, Listener{h.index, Public, chain}, Listener{h.index, Auth, chain})
	}
	return nil
}

// reroute changes the URLs of some of a node's listeners in a command.
func (n *Network) reroute(c *Command, from int, h *Home, listeners ...Listener) {
	for _, l := range listeners {
		c.Replace("//"+h.addrs[l], "//"+n.route(from, l, h.addrs[l]))
	}
}

func (m *Manifest) client(h *Home, chain uint64) (*Command, error) {
	if m.Client == devnet.Reth {
		c, err := readScript(filepath.Join(h.Config, fmt.Sprintf("op-reth-%d.sh", chain)))
		if err == nil && m.Small {
			c.Set("engine.cross-block-cache-size", 64)
		}
		return c, err
	}
	c, err := readEnv(filepath.Join(h.Config, fmt.Sprintf("op-geth-%d.env", chain)), prefixed("GETH"))
	if err != nil {
		return nil, err
	}
	c.Prepare = []string{"init", filepath.Join(h.Config, "genesis", genesis.L2File(chain))}
	if m.Small {
		c.Set("cache", 64).Set("datadir.minfreedisk", 0)
	}
	if m.Client != devnet.Stock {
		return c, nil
	}
	c.ForAnyGeth().Set("ws.api", c.Get("http.api"))
	if c.Get("config") != "" {
		return c, nil
	}
	file := filepath.Join(h.Config, "no-peers.toml") // or it would listen for peers on all interfaces
	return c.Set("config", file), os.WriteFile(file, []byte("[Node.P2P]\nListenAddr = \"\"\n"), 0o644)
}

// ForAnyGeth spells out a client's --http.ws, which upstream's op-geth and earlier releases lack.
func (c *Command) ForAnyGeth() *Command {
	if c.Get("http.ws") != "" {
		c.Set("ws", true).Set("ws.addr", cmp.Or(c.Get("http.addr"), "127.0.0.1")).Set("ws.port", c.Get("http.port")).Set("ws.api", "eth").Unset("http.ws")
	}
	return c
}

// WithoutSharedSequencer turns a node into upstream's op-supernode, which sequences each chain alone.
func (h *Home) WithoutSharedSequencer() {
	for _, f := range flags.SharedSequencer {
		h.Node.Unset(f.Names()[0])
	}
	h.Node.Set("vn.all.sequencer.enabled", true)
	for _, c := range h.Clients {
		c.Unset("rollup.interoprpc", "rollup.interopmempoolfiltering", "rollup.interop-http")
	}
}

// Batcher has the endpoints of a chain's op-batcher, which fails over between the Sources. The rest is up to the caller.
func (n *Network) Batcher(chain uint64) (*Command, error) {
	var all *Command
	for _, h := range n.Sources() {
		c, err := readEnv(filepath.Join(h.Config, fmt.Sprintf("op-batcher-%d.env", chain)), prefixed("OP_BATCHER"))
		if err != nil {
			return nil, err
		}
		if n.manifest.Client == devnet.Stock { // op-node builds its blocks
			c.Set("throttle.additional-endpoints", fmt.Sprintf("%s/sequencer/%d", h.URL(NodeRPC, 0), chain))
		}
		n.reroute(c, Outside, h, Listener{h.index, NodeRPC, 0}, Listener{h.index, Batcher, 0}, Listener{h.index, Public, chain})
		if all == nil {
			all = c
			continue
		}
		for _, flag := range []string{"l2-eth-rpc", "rollup-rpc", "throttle.additional-endpoints"} {
			if url := c.Get(flag); url != "" {
				all.Set(flag, all.Get(flag)+","+url)
			}
		}
	}
	return all, nil
}
