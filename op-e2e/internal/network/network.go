// Package network makes the files and command lines of a test network from a manifest. Each node is set up by the code
// of op-shared-sequencer init, so a test runs what operators run, and names each setting in which it differs.
package network

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/setup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Manifest says what a network is made of.
type Manifest struct {
	Genesis     string   // directory, as genesis.Output.Write makes it. It may have more chains.
	Chains      []uint64 // their order gives them their ports
	L1BlockTime uint64   // seconds
	Client      devnet.EngineMode
	Nodes       []Node // one operator alone, or a set

	// Set names the set. Its genesis is written to SetFile, unless that exists.
	Set, SetFile string
	// Params are those of the set's genesis. An operator that is alone takes only Encrypted and SyncChains from them.
	Params  protocol.Params
	Gateway bool
	// DAServers are the URLs for the chains with Alt-DA.
	DAServers map[uint64]string
	// KeepProofs is init's --keep-proofs.
	KeepProofs bool
	// Small suits many clients on one machine: they get small caches.
	Small bool
	// Route returns the host and port at which a node, or Outside, reaches a listener. addr is the listener's address on
	// the machine that init assumes for all programs of a node. Nil: all nodes are on this machine, and dial directly.
	Route func(from int, to Listener, addr string) string
}

// Node is an op-node with its execution clients.
type Node struct {
	Name     string // of an operator in its set
	Key      int    // an operator's index in genesis.Keys
	Power    uint64 // in the set's genesis; 0: it joins later
	Follower bool   // it has the gossip keys of all chains

	Dir, State string   // as init's --dir and --state-dir
	L1, Beacon string   // URLs
	Listen     []string // as init's --listen, see Loopback
	Batchers   []string // as init's --batcher-allow
}

// Outside is the caller of Route for batchers.
const Outside = -1

// Listener is a port that one program of a network dials at another.
type Listener struct {
	Node  int // index in Manifest.Nodes
	Port  Port
	Chain uint64 // of an execution client; 0 for op-node's ports
}

// Port is a name in init's --listen.
type Port string

const (
	NodeRPC      Port = "node-rpc"
	SequencerRPC Port = "rpc"
	Metrics      Port = "metrics"
	Batcher      Port = "batcher"
	Consensus    Port = "consensus"
	Gossip       Port = "gossip"
	Public       Port = "geth-http"
	Auth         Port = "geth-auth"
	Pool         Port = "geth-p2p"
)

// Network is what init has made of a manifest.
type Network struct {
	manifest Manifest
	Homes    []*Home // of Manifest.Nodes
}

// Make writes all files, and starts nothing. It keeps the keys of an earlier call, so a network grows by a call with more
// nodes or chains.
func Make(ctx context.Context, m Manifest) (*Network, error) {
	if len(m.Nodes) == 0 || m.Nodes[0].Follower {
		return nil, errors.New("a network's first node must be an operator")
	}
	given, err := os.MkdirTemp("", "network-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(given)
	n := &Network{manifest: m}
	for i, node := range m.Nodes {
		layout, err := setup.NewLayout(node.Dir, node.State)
		if err != nil {
			return nil, err
		}
		n.Homes = append(n.Homes, &Home{Layout: layout, index: i, node: node})
	}
	if len(m.Nodes) > 1 {
		if err := n.exchange(ctx, given); err != nil {
			return nil, err
		}
	}
	for _, follower := range []bool{true, false} { // operators need the cards of followers
		for _, h := range n.Homes {
			if h.node.Follower != follower {
				continue
			}
			if err := n.setUp(ctx, h, given, m.SetFile); err != nil {
				return nil, err
			}
			if err := n.read(h); err != nil {
				return nil, fmt.Errorf("%s: %w", h.Config, err)
			}
		}
	}
	return n, nil
}

// setUp runs init for a node. Without the set's genesis, that makes only an operator's card.
func (n *Network) setUp(ctx context.Context, h *Home, given, setFile string) (err error) {
	m := &n.manifest
	p := setup.Plan{
		Layout: h.Layout, L1: h.node.L1, Beacon: h.node.Beacon, L1BlockTime: m.L1BlockTime, Listen: h.node.Listen,
		Force: true, Gateway: m.Gateway, Encrypted: m.Params.Encrypted, KeepProofs: m.KeepProofs, BatcherAllow: h.node.Batchers,
	}
	for _, id := range m.Chains {
		p.Chains = append(p.Chains, setup.Chain{ID: id})
		if url := m.DAServers[id]; url != "" {
			p.DAServers = append(p.DAServers, fmt.Sprintf("%d=%s", id, url))
		}
	}
	if m.Client == devnet.Reth { // init only looks the program up, and the caller names the real one
		if p.Reth, err = os.Executable(); err != nil {
			return err
		}
	}
	if p.From, err = m.chainFiles(given, h.node.Follower); err != nil {
		return err
	}
	if len(m.Nodes) == 1 {
		p.SyncChains = m.Params.SyncChains
		// A node only moves its ports, and at a solo operator this one would be switched on.
		p.Listen = slices.DeleteFunc(slices.Clone(p.Listen), func(l string) bool { return strings.HasPrefix(l, string(Pool)) })
	} else {
		p.Set = &setup.Set{Genesis: setFile, Follower: h.node.Follower, Cost: keyfile.Light}
		if !h.node.Follower {
			p.Set.Host = "127.0.0.1" // Route changes it in each copy of the card
		}
	}
	if p.Set != nil && setFile != "" {
		if p.Set.Peers, err = n.cardsFor(h, p.From); err != nil {
			return err
		}
	}
	if err := setup.Run(ctx, p, io.Discard); err != nil {
		return fmt.Errorf("init of %s: %w", h.Config, err)
	}
	return nil
}

func (n *Network) route(from int, to Listener, addr string) string {
	if n.manifest.Route == nil {
		return addr
	}
	return n.manifest.Route(from, to, addr)
}

// Sources are the nodes that batchers and proposers read: the followers, or all if there are none.
func (n *Network) Sources() []*Home {
	followers := slices.DeleteFunc(slices.Clone(n.Homes), func(h *Home) bool { return !h.node.Follower })
	if len(followers) == 0 {
		return n.Homes
	}
	return followers
}
