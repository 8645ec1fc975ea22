package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
)

// programs are the binaries of a system.
type programs struct {
	sequencer  string // Stock, Ours or an earlier release
	engines    devnet.EngineMode
	node, geth string
}

func (p programs) name() string { return SystemName(p.sequencer, engineNames[p.engines]) }

func (c *Config) stockOn(engines devnet.EngineMode) programs {
	return programs{Stock, engines, c.stockNode(), c.stockGeth()}
}

// sharedOn is ours, and then the earlier release if there is one.
func (c *Config) sharedOn(engines devnet.EngineMode) []programs {
	all := []programs{{Ours, engines, c.Node, c.Devnet.Geth}}
	if c.Previous != "" {
		all = append(all, programs{c.PreviousName, engines, filepath.Join(c.Previous, "op-node"), filepath.Join(c.Previous, "op-geth")})
	}
	return all
}

// deployment is op-nodes and execution clients as operators run them, each in its own process.
type deployment struct {
	*devnet.Devnet // L1 and the genesis alone
	cfg            devnet.Config
	system         *system
	engines        map[uint64]*devnet.Geth
	nodes          []*devnet.Child
}

// deploy runs f on stock's op-node for each chain, or on ours for all. The chains are those in dir, or new ones if it is empty.
func (c *Config) deploy(ctx context.Context, p programs, dir string, f func(*system) error) (err error) {
	d := &deployment{cfg: c.on(p.engines, chainIDs(Chains)), engines: map[uint64]*devnet.Geth{}}
	d.cfg.Bare = true
	d.cfg.Dir = dir
	if p.engines == devnet.Process {
		d.cfg.Geth = p.geth
	}
	if d.Devnet, err = devnet.Start(ctx, d.cfg); err != nil {
		return err
	}
	s := &system{name: p.name(), chains: d.Chains(), ws: map[uint64]string{}, pids: d.pids, stop: d.stop}
	if p.sequencer != c.PreviousName { // v0.1.2 takes the profiler's flags, but serves no profiles
		s.profiles = c.Profiles
	}
	d.system = s
	defer func() { err = errors.Join(err, s.close(context.WithoutCancel(ctx))) }()
	urls := map[uint64]string{}
	for _, chain := range s.chains {
		g, err := d.StartClient(ctx, chain, d.EngineDir(0, chain))
		if err != nil {
			return err
		}
		d.engines[chain], urls[chain], s.ws[chain] = g, g.HTTP(), g.WS()
	}
	if err := jsonutil.WriteJSON(d.Genesis().L1.Config, ioutil.ToAtomicFile(d.l1Config(), 0o644)); err != nil {
		return err
	}
	start := d.startOurNode
	if p.sequencer == Stock {
		start = d.startStockNodes
	}
	if err := start(p.node); err != nil {
		return err
	}
	if err := s.connect(ctx, urls); err != nil {
		return err
	}
	if err := errors.Join(s.quiet(ctx, p.engines), s.settle(ctx)); err != nil {
		return err
	}
	return f(s)
}

func (d *deployment) l1Config() string { return filepath.Join(d.Dir(), "l1-chain-config.json") }

func (d *deployment) genesisFile(name string) string { return filepath.Join(d.GenesisDir(), name) }

// chainArgs are the flags of a chain's rollup node, each with a prefix.
func (d *deployment) chainArgs(prefix string, chain uint64) []string {
	g := d.engines[chain]
	return []string{
		prefix + "l2", g.Auth(), prefix + "l2.jwt-secret", g.JWTPath(), prefix + "rollup.config", d.genesisFile(genesis.RollupFile(chain)),
		prefix + "rollup.l1-chain-config", d.l1Config(), prefix + "l1.epoch-poll-interval", "2s",
		prefix + "sequencer.l1-confs", strconv.FormatUint(d.cfg.ConfDepth, 10),
	}
}

func (d *deployment) startStockNodes(binary string) error {
	for _, chain := range d.Chains() {
		args := append(d.chainArgs("--", chain),
			"--l1.rpckind", "standard", "--interop.dependency-set", d.genesisFile(genesis.DepSetFile), "--sequencer.enabled", "--p2p.disable")
		if err := d.startNode(binary, args); err != nil {
			return err
		}
	}
	return nil
}

func (d *deployment) startOurNode(binary string) error {
	key, err := d.Keys().Relayer()
	if err != nil {
		return err
	}
	relayer := filepath.Join(d.Dir(), "relayer.key")
	if err := crypto.SaveECDSA(relayer, key); err != nil {
		return err
	}
	ports, err := devnet.FreePorts(1)
	if err != nil {
		return err
	}
	d.system.shared = localURL(ports[0])
	const own = "--shared-sequencer."
	args := []string{
		"--data-dir", filepath.Join(d.Dir(), "node"), "--dependency-set", d.genesisFile(genesis.DepSetFile), "--disable-p2p",
		own + "enabled", own + "rpc.port", strconv.Itoa(ports[0]), own + "relayer-key-file", relayer,
		own + "relay.policy", "all", own + "relay.slot-gas", strconv.Itoa(relayGas), own + "relay.sender-gas", strconv.Itoa(relayGas),
	}
	for _, chain := range d.Chains() {
		args = append(args, "--chains", strconv.FormatUint(chain, 10))
		args = append(args, d.chainArgs(fmt.Sprintf("--vn.%d.", chain), chain)...)
		if d.cfg.Engines != devnet.Process {
			args = append(args, own+"engines.public", fmt.Sprintf("%d=%s", chain, d.engines[chain].WS()))
		}
	}
	return d.startNode(binary, args)
}

// startNode runs an op-node, with the flags that stock's and ours share.
func (d *deployment) startNode(binary string, args []string) error {
	ports, err := devnet.FreePorts(3)
	if err != nil {
		return err
	}
	args = slices.Concat(args, []string{
		"--l1", d.L1().HTTP(), "--l1.beacon", d.L1().Beacon(), "--l1.http-poll-interval", l1Poll.String(),
		"--rpc.addr", "127.0.0.1", "--rpc.port", strconv.Itoa(ports[0]), "--log.level", "warn",
		"--metrics.enabled", "--metrics.addr", "127.0.0.1", "--metrics.port", strconv.Itoa(ports[1]),
		"--pprof.enabled", "--pprof.addr", "127.0.0.1", "--pprof.port", strconv.Itoa(ports[2]),
	})
	d.system.pprof = localURL(ports[2])
	if d.system.shared != "" {
		d.system.metrics = localURL(ports[1])
	}
	n, err := devnet.StartChild(binary, binary, args, func(line string) { d.cfg.Log.Warn("Output", "program", binary, "line", line) })
	if err == nil {
		d.nodes = append(d.nodes, n)
	}
	return err
}

func (d *deployment) pids() (out []int) {
	for _, g := range d.engines {
		out = append(out, g.PID())
	}
	for _, n := range d.nodes {
		out = append(out, n.PID())
	}
	return out
}

func (d *deployment) stop(ctx context.Context) error {
	for _, n := range d.nodes {
		n.Kill() // all data is thrown away
	}
	for _, g := range d.engines {
		g.Kill()
	}
	return d.Stop(ctx)
}

// quiet has op-geth log only warnings, as op-reth does from its start. At its own start it has to say where it listens.
func (s *system) quiet(ctx context.Context, engines devnet.EngineMode) error {
	if engines == devnet.Reth {
		return nil
	}
	for _, c := range s.clients {
		if err := c.CallContext(ctx, nil, "debug_verbosity", 2); err != nil {
			return err
		}
	}
	return nil
}
