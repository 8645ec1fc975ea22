package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/faultnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// programs are the binaries of a system.
type programs struct {
	sequencer  string // Stock, Ours or an earlier release
	engines    devnet.EngineMode
	node, geth string
	gateway    bool // the chains have opted in to remote calls
	// partner has the programs of a set's second operator, if they are others.
	partner *programs
}

func (p programs) name() string {
	if p.partner != nil {
		return SystemName(p.sequencer+" and "+p.partner.sequencer, engineNames[p.engines])
	}
	return SystemName(p.sequencer, engineNames[p.engines])
}

func (c *Config) stockOn(engines devnet.EngineMode) programs {
	return programs{sequencer: Stock, engines: engines, node: c.stockNode(), geth: c.stockGeth()}
}

// sharedOn is ours, and then the earlier release if there is one.
func (c *Config) sharedOn(engines devnet.EngineMode) []programs {
	all := []programs{{sequencer: Ours, engines: engines, node: c.Node, geth: c.Devnet.Geth}}
	if c.Previous != "" {
		all = append(all, programs{sequencer: c.PreviousName, engines: engines, node: filepath.Join(c.Previous, "op-node"), geth: filepath.Join(c.Previous, "op-geth")})
	}
	return all
}

// deployment is op-nodes and execution clients as init sets them up, each in its own process.
type deployment struct {
	*devnet.Devnet // L1 and the genesis alone
	programs
	cfg    devnet.Config
	system *system
	home   *network.Home // of the operator that was started last, which is the first
	homes  []*network.Home
	// links carry a set of two operators' messages. nil: one operator is alone.
	links *faultnet.Network
	// cores has the core of each operator. nil: all share the machine.
	cores []int
	// exposed keeps init's mempools and relay budget, as the load tests the limits of a node that serves the public.
	exposed  bool
	children []*devnet.Child
}

// deploy runs f on stock's op-node for each chain, or on ours for all. The chains are the large ones in dir, or new ones
// if it is empty.
func (c *Config) deploy(ctx context.Context, p programs, dir string, f func(*system) error) error {
	return c.onL1(ctx, p, dir, func(d *deployment) error { return d.run(ctx, f) })
}

// onL1 runs f on a deployment that has no node yet, and ends all that it starts.
func (c *Config) onL1(ctx context.Context, p programs, dir string, f func(*deployment) error) (err error) {
	d := &deployment{programs: p, cfg: c.on(p.engines, c.deployedChains())}
	d.cfg.Bare = true
	d.cfg.Dir = dir
	if d.Devnet, err = devnet.Start(ctx, d.cfg); err != nil {
		return err
	}
	d.system = &system{name: p.name(), chains: d.Chains(), ws: map[uint64]string{}, pprof: map[string]string{}, pids: d.pids}
	if p.sequencer != c.PreviousName { // v0.1.2 takes the profiler's flags, but serves no profiles
		d.system.profiles = c.Profiles
	}
	return errors.Join(f(d), d.stop(context.WithoutCancel(ctx)))
}

func (d *deployment) run(ctx context.Context, f func(*system) error) error {
	if err := d.setUp(ctx); err != nil {
		return err
	}
	for operator := range slices.Backward(d.homes) {
		if err := d.startOperator(ctx, operator); err != nil {
			return err
		}
	}
	s, urls := d.system, map[uint64]string{}
	for _, chain := range s.chains {
		urls[chain], s.ws[chain] = d.home.URL(network.Public, chain), "ws://"+d.home.Addr(network.Public, chain)
	}
	if err := s.connect(ctx, urls); err != nil {
		return err
	}
	if err := s.settle(ctx); err != nil {
		return err
	}
	return f(s)
}

// setUp makes the operators' homes.
func (d *deployment) setUp(ctx context.Context) error {
	m := network.Manifest{Genesis: d.GenesisDir(), Chains: d.system.chains, Gateway: d.gateway, L1BlockTime: d.cfg.L1BlockTime, Client: d.engines}
	operators := 1
	if d.links != nil {
		operators = setSize
		settings := config.DefaultSharedSequencer()
		m.Set, m.SetFile, m.Params, m.Route = "bench", filepath.Join(d.Dir(), "operators.json"), settings.Params(protocol.Highest()), d.route
	}
	for i := range operators {
		listen, err := network.Loopback(Chains)
		if err != nil {
			return err
		}
		m.Nodes = append(m.Nodes, network.Node{
			Name: fmt.Sprint("op", i), Key: i, Power: 1,
			Dir: filepath.Join(d.Dir(), fmt.Sprint("home-", i)), L1: d.L1().HTTP(), Beacon: d.L1().Beacon(), Listen: listen,
		})
	}
	if d.gateway {
		m.Params.SyncChains = protocol.ChainList(m.Chains)
	}
	if d.exposed {
		m.Params.Encrypted = true
	}
	n, err := network.Make(ctx, m)
	if err != nil {
		return err
	}
	d.homes = n.Homes
	return nil
}

// startOperator starts an operator's clients, and then its op-node.
func (d *deployment) startOperator(ctx context.Context, operator int) error {
	d.home = d.homes[operator]
	if own := d.programs; operator > 0 && own.partner != nil {
		d.programs = *own.partner
		defer func() { d.programs = own }()
	}
	startNodes := d.startOurNode
	if d.sequencer == Stock {
		d.home.WithoutSharedSequencer()
		startNodes = d.startStockNodes
	}
	for _, chain := range d.system.chains {
		if err := d.startClient(ctx, operator, chain); err != nil {
			return err
		}
	}
	return startNodes(ctx)
}

// client is init's command with our changes. A large state gets a large pool: its load exceeds the capacity on purpose,
// and none of it may be dropped.
func (d *deployment) client(operator int, chain uint64) *network.Command {
	const perAccount, inAll = 20_000, 40_000 // transactions
	c, data, large := d.home.Clients[chain], "geth", d.cfg.Dir != ""
	if d.engines == devnet.Reth {
		data = "reth"
	}
	switch {
	case d.exposed:
		c.Set("http.api", strings.TrimSuffix(c.Get("http.api"), ",debug")+",debug") // for the gateway's traces
	case d.engines == devnet.Reth:
		c.Set("txpool.max-account-slots", perAccount) // it refuses a sender's 17th, where op-geth takes it while there is room
		for _, pool := range []string{"txpool.pending", "txpool.basefee", "txpool.queued"} {
			if large {
				c.Set(pool+"-max-count", inAll).Set(pool+"-max-size", 100)
			}
		}
	case large:
		c.Set("txpool.globalslots", inAll).Set("txpool.globalqueue", inAll).Set("txpool.accountqueue", perAccount)
	}
	if d.engines == devnet.Process && d.sequencer != Ours { // that of an earlier release listens for peers in any case
		c.ForAnyGeth().Set("port", 0)
	}
	if large {
		c.Set("datadir", filepath.Join(d.EngineDir(operator, chain), data))
	}
	return c
}

// startClient returns when the client answers.
func (d *deployment) startClient(ctx context.Context, operator int, chain uint64) error {
	c := d.client(operator, chain)
	program := map[devnet.EngineMode]string{devnet.Process: d.geth, devnet.Stock: d.cfg.Geth, devnet.Reth: d.cfg.Reth}[d.engines]
	if err := c.RunPrepare(ctx, program); err != nil {
		return err
	}
	if d.engines != devnet.Reth && d.system.profiles != "" {
		ports, err := devnet.FreePorts(1)
		if err != nil {
			return err
		}
		d.system.pprof["op-geth"] = localURL(ports[0])
		c.Set("pprof", true).Set("pprof.port", ports[0])
	}
	if err := d.start(c.Cmd(ctx, program)); err != nil {
		return err
	}
	client := must.Get(ethclient.Dial(d.home.URL(network.Public, chain)))
	return devnet.WaitFor(ctx, fmt.Sprintf("%s to serve chain %d", program, chain), func(ctx context.Context) (bool, error) {
		_, err := client.ChainID(ctx)
		return err == nil, err
	})
}

// startStockNodes gives each chain's op-node what init has given that chain's virtual node.
func (d *deployment) startStockNodes(ctx context.Context) error {
	for _, chain := range d.Chains() {
		ports, err := devnet.FreePorts(2)
		if err != nil {
			return err
		}
		args := []string{
			"--sequencer.enabled", "--p2p.disable", "--l1.rpckind=standard", "--interop.dependency-set=" + d.home.Node.Get("dependency-set"),
			"--rpc.addr=127.0.0.1", "--rpc.port=" + strconv.Itoa(ports[0]),
			"--metrics.enabled", "--metrics.addr=127.0.0.1", "--metrics.port=" + strconv.Itoa(ports[1]),
		}
		for prefix, flags := range map[string][]string{
			"":                           {"l1", "l1.beacon", "l1.http-poll-interval"},
			"vn.all.":                    {"l1.epoch-poll-interval", "rollup.l1-chain-config"},
			fmt.Sprintf("vn.%d.", chain): {"rollup.config", "l2", "l2.jwt-secret", "l2.enginekind"},
		} {
			for _, flag := range flags {
				if value := d.home.Node.Get(prefix + flag); value != "" {
					args = append(args, "--"+flag+"="+value)
				}
			}
		}
		if err := d.startNode(exec.CommandContext(ctx, d.node, args...)); err != nil {
			return err
		}
	}
	return nil
}

func (d *deployment) startOurNode(ctx context.Context) error {
	d.system.shared, d.system.metrics = d.home.URL(network.SequencerRPC, 0), d.home.URL(network.Metrics, 0)
	return d.startNode(d.ourNode().Cmd(ctx, d.node))
}

// ourNode is init's command with our changes.
func (d *deployment) ourNode() *network.Command {
	const relay = "shared-sequencer.relay."
	switch {
	case d.exposed:
		d.expose()
	case d.gateway:
		d.home.Node.Set(relay+"budget", 0) // or the load would have to follow the tips that it quotes
	case d.cfg.Dir == "":
		d.home.Node.Set(relay+"policy", "all").Set(relay+"slot-gas", relayGas).Set(relay+"sender-gas", relayGas)
	}
	return d.home.Node
}

// startNode adds the flags that stock's op-node and ours share.
func (d *deployment) startNode(cmd *exec.Cmd) error {
	ports, err := devnet.FreePorts(1)
	if err != nil {
		return err
	}
	d.system.pprof["op-node"] = localURL(ports[0])
	cmd.Args = append(cmd.Args, "--log.level=warn", "--pprof.enabled", "--pprof.addr=127.0.0.1", "--pprof.port="+strconv.Itoa(ports[0]))
	return d.start(cmd)
}

func (d *deployment) start(cmd *exec.Cmd) error {
	program := cmd.Path
	if d.cores != nil {
		if err := pin(cmd, d.cores[slices.Index(d.homes, d.home)]); err != nil {
			return err
		}
	}
	child, err := devnet.StartCommand(program, cmd, func(line string) { d.cfg.Log.Warn("Output", "program", program, "line", line) })
	if err == nil {
		d.children = append(d.children, child)
	}
	return err
}

func (d *deployment) pids() (out []int) {
	for _, child := range d.children {
		out = append(out, child.PID())
	}
	return out
}

func (d *deployment) stop(ctx context.Context) error {
	d.system.hangUp()
	for _, child := range d.children {
		child.Kill() // all data is thrown away
	}
	return d.Stop(ctx)
}
