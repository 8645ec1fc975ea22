// Package cluster runs the released programs of operators, followers and batchers on an L1 of their own, and injects
// faults. A fault touches only processes, proxies and mounts that the cluster has made.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
)

// Programs are the paths of what a cluster runs.
type Programs struct {
	Node, Engine, Batcher string
	FaultyLeader          string // may be missing
	// Engines is the kind of Engine: devnet.Process, Stock or Reth.
	Engines devnet.EngineMode
}

// Config says what a cluster is made of.
type Config struct {
	Schedule schedule.Schedule
	Programs Programs
	// Control runs upstream's sequencer in the place of node 0, and no other node.
	Control bool
	// Gateway switches the gateways on, whatever the schedule has.
	Gateway bool
	// Direct leaves out the proxies between nodes and to their clients, and so their faults. They run in this process, where a
	// heavy load would hold up every vote and every call of an engine.
	Direct bool
	// BaseFee and State go into the genesis, as in devnet.Config.
	BaseFee uint64
	State   map[uint64]types.GenesisAlloc
	// Adjust changes each node's settings before its first start. May be nil.
	Adjust    func(*Node) error
	Dir, Logs string
	Log       log.Logger
}

// Cluster is a running one.
type Cluster struct {
	*devnet.Devnet // L1 and the genesis alone
	// Nodes are the operators, then the followers.
	Nodes []*Node

	cfg      Config
	network  *network.Network
	batchers map[uint64]*unit
	clocks   map[string]clock  // by program
	peers    *faultnet.Network // between nodes, by their indices
	links    *faultnet.Network // from nodes to their engines, by linkOf
	leader   *faultyLeader     // nil: the schedule has none
	undo     []func() error
	stop     context.CancelFunc
	units    sync.WaitGroup

	challenging sync.Mutex // for the challenger's nonce

	mu    sync.Mutex
	exits []Exit
}

// Node is an op-node with its execution clients.
type Node struct {
	*network.Home
	index      int
	dir        string
	unit       *unit
	engines    map[uint64]*unit
	l1, beacon *provider
}

// PID is that of its op-node, 0 between two starts.
func (n *Node) PID() int { return n.unit.pid() }

// EnginePID is PID for a chain's client.
func (n *Node) EnginePID(chain uint64) int { return n.engines[chain].pid() }

// OperatorName is that of an operator in its set.
func OperatorName(node int) string { return "op" + strconv.Itoa(node) }

// Start returns once all processes have been started. They need some seconds more before they answer.
func Start(ctx context.Context, cfg Config) (_ *Cluster, err error) {
	c := &Cluster{cfg: cfg, batchers: map[uint64]*unit{}, clocks: map[string]clock{}, peers: faultnet.New(), links: faultnet.New()}
	ctx, c.stop = context.WithCancel(ctx)
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	dc := devnet.DefaultConfig(cfg.Log)
	dc.Dir = cfg.Dir
	dc.Bare = true
	dc.LeanGenesis = true
	dc.BaseFee = cfg.BaseFee
	dc.State = cfg.State
	dc.Chains = c.cfg.Schedule.AllChains()
	dc.L1BlockTime = cfg.Schedule.L1BlockTime()
	dc.BlockTimes = cfg.Schedule.BlockTimes
	if cfg.Schedule.HasChallenge() {
		dc.Kinds = map[uint64]chainkind.Kind{schedule.AltDA: {AltDA: chainkind.Keccak}}
	}
	c.Devnet, err = devnet.Start(ctx, dc)
	if err != nil {
		return nil, err
	}
	c.undo = append(c.undo, func() error { return c.Stop(context.WithoutCancel(ctx)) })
	if err := errors.Join(c.shortenWindow(), c.addClocks(), c.layOut(), c.addFaultyLeader(), os.MkdirAll(cfg.Logs, 0o755)); err != nil {
		return nil, err
	}
	if err := c.setUp(ctx); err != nil {
		return nil, err
	}
	if err := c.startAll(ctx); err != nil {
		return nil, err
	}
	return c, errors.Join(c.peers.Err(), c.links.Err())
}

// addClocks replaces op-node and op-geth by copies whose clocks can be moved, if the schedule moves any.
func (c *Cluster) addClocks() error {
	if !c.cfg.Schedule.Has(schedule.Clock) {
		return nil
	}
	for _, program := range []*string{&c.cfg.Programs.Node, &c.cfg.Programs.Engine} {
		own := c.file("own-clock-" + filepath.Base(*program))
		at, err := copyWithClock(*program, own)
		if err != nil {
			return err
		}
		*program = own
		c.clocks[own] = at
	}
	return nil
}

// layOut gives each node its providers and disk.
func (c *Cluster) layOut() (err error) {
	count := c.cfg.Schedule.Operators + c.cfg.Schedule.Followers
	if c.cfg.Control {
		count = 1
	}
	for i := range count {
		n := &Node{index: i, dir: c.file(fmt.Sprint("node-", i)), engines: map[uint64]*unit{}}
		if n.l1, err = c.provide(c.L1().HTTP()); err != nil {
			return err
		}
		if n.beacon, err = c.provide(c.L1().Beacon()); err != nil {
			return err
		}
		if slices.ContainsFunc(c.cfg.Schedule.Faults, func(f schedule.Fault) bool { return f.Kind == schedule.DiskFull && f.Hits(i) }) {
			unmount, err := mountDisk(n.dir)
			if err != nil {
				return err
			}
			c.undo = append(c.undo, unmount)
		}
		c.Nodes = append(c.Nodes, n)
	}
	return nil
}

func (c *Cluster) provide(target string) (*provider, error) {
	p, err := newProvider(target)
	if err == nil {
		c.undo = append(c.undo, func() error { p.Close(); return nil })
	}
	return p, err
}

func (c *Cluster) startAll(ctx context.Context) (err error) {
	if err := c.startFaultyLeader(ctx); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		for chain, client := range n.Clients {
			if err := client.RunPrepare(ctx, c.cfg.Programs.Engine); err != nil {
				return err
			}
			if n.engines[chain], err = c.start(ctx, fmt.Sprintf("engine-%d-%d", n.index, chain), c.cfg.Programs.Engine, client.ForAnyGeth()); err != nil {
				return err
			}
		}
		if n.unit, err = c.start(ctx, fmt.Sprint("op-node-", n.index), c.cfg.Programs.Node, n.Node); err != nil {
			return err
		}
	}
	return nil
}

// StartBatchers is for when the nodes answer: op-batcher ends if they do not.
func (c *Cluster) StartBatchers(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	before := c.stop
	c.stop = func() { stop(); before() }
	for _, chain := range c.cfg.Schedule.AllChains() {
		b, err := c.batcher(chain)
		if err != nil {
			return err
		}
		if c.batchers[chain], err = c.start(ctx, fmt.Sprint("op-batcher-", chain), c.cfg.Programs.Batcher, b); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) start(ctx context.Context, name, program string, command *network.Command) (*unit, error) {
	file, err := os.Create(filepath.Join(c.cfg.Logs, name+".log"))
	if err != nil {
		return nil, err
	}
	u := &unit{name: name, program: program, command: command, log: file, exited: func(e Exit) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.exits = append(c.exits, e)
	}}
	c.units.Go(func() { u.run(ctx) })
	return u, nil
}

// Exits are the ends of processes that no fault has signalled, and all panics.
func (c *Cluster) Exits() []Exit {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.exits)
}

// Halt kills all processes.
func (c *Cluster) Halt() {
	c.stop()
	c.units.Wait()
}

// Close halts, and ends L1, the proxies and the mounts. The directories stay.
func (c *Cluster) Close() error {
	c.Halt()
	c.peers.Close()
	c.links.Close()
	var errs []error
	for _, undo := range slices.Backward(c.undo) {
		errs = append(errs, undo())
	}
	return errors.Join(errs...)
}

func (c *Cluster) file(name string) string { return filepath.Join(c.Dir(), name) }

// inSet says whether the nodes agree by CometBFT.
func (c *Cluster) inSet() bool { return len(c.Nodes) > 1 }

func (c *Cluster) follows(n *Node) bool { return n.index >= c.cfg.Schedule.Operators }

// Operators are the nodes that sequence.
func (c *Cluster) Operators() []*Node { return c.Nodes[:min(c.cfg.Schedule.Operators, len(c.Nodes))] }
