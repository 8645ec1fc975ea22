package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/urfave/cli/v2"

	oplog "github.com/ethereum-optimism/optimism/op-service/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
)

func env(name string) []string { return []string{"DEVNET_" + name} }

var (
	dataDirFlag = &cli.StringFlag{
		Name: "datadir", EnvVars: env("DATADIR"),
		Usage: "Directory that keeps the devnet; it goes on from there. Default: a temporary one.",
	}
	artifactsFlag = &cli.StringFlag{
		Name: "artifacts", EnvVars: env("ARTIFACTS"),
		Usage: "Directory of the built contracts' forge artifacts. Default: those that this program carries, or build/contracts of the repository around the working directory.",
	}
	chainsFlag = &cli.StringFlag{
		Name: "chains", EnvVars: env("CHAINS"), Value: "901,902",
		Usage: "Chain IDs of the rollups, separated by commas.",
	}
	setsFlag = &cli.StringFlag{
		Name: "dependency-sets", EnvVars: env("DEPENDENCY_SETS"),
		Usage: "The rollups by dependency set, with the time until each set's Lagoon, such as " + genesis.SetsExample + ". Further ones of --chains are one more set.",
	}
	l1BlockTimeFlag = &cli.Uint64Flag{Name: "l1.block-time", EnvVars: env("L1_BLOCK_TIME"), Value: 2, Usage: "Seconds between L1 blocks, at least 2."}
	l2BlockTimeFlag = &cli.Uint64Flag{Name: "l2.block-time", EnvVars: env("L2_BLOCK_TIME"), Value: 1, Usage: "Seconds between the rollups' blocks."}
	karstInFlag     = &cli.DurationFlag{Name: "karst-in", EnvVars: env("KARST_IN"), Usage: "How long after the genesis Karst becomes active, before a --lagoon-in. 0: the rollups have it from the start."}
	lagoonInFlag    = &cli.DurationFlag{Name: "lagoon-in", EnvVars: env("LAGOON_IN"), Usage: "How long after the genesis Lagoon becomes active, and with it messages between rollups. 0: the rollups have it from the start."}
	leanGenesisFlag = &cli.BoolFlag{Name: "lean-genesis", EnvVars: env("LEAN_GENESIS"), Usage: "Leave the unused predeploy proxies from 0x42…0080 on out of a new genesis: the devnet starts sooner."}
	noLegacyFlag    = &cli.BoolFlag{Name: "no-legacy-bridge", EnvVars: env("NO_LEGACY_BRIDGE"), Hidden: true} // scripts ask for what always holds
	operatorsFlag   = &cli.IntFlag{Name: "operators", EnvVars: env("OPERATORS"), Value: 1, Usage: "How many operators agree on the slots; 1 is alone."}
	separateFlag    = &cli.BoolFlag{Name: "separate", EnvVars: env("SEPARATE"), Usage: "Run each operator in a process of its own."}
	subblocksFlag   = &cli.IntFlag{Name: "subblocks", EnvVars: env("SUBBLOCKS"), Usage: "In how many parts a slot is agreed on. 0: op-node's default."}
	enginesFlag     = &cli.StringFlag{Name: "engines", EnvVars: env("ENGINES"), DefaultText: "embedded; with --op-reth, reth", Usage: "The execution clients: our op-geth (embedded, or process), an op-geth with only the rules of upgrades (stock), or op-reth (reth). Operators take the entries of a list in turn: reth,embedded."}
	gethFlag        = &cli.StringFlag{Name: "op-geth", EnvVars: env("OP_GETH"), Value: "bin/op-geth", DefaultText: "bin/op-geth, or the one beside this program; build/stock/op-geth", Usage: "The op-geth of --engines=process and stock."}
	rethFlag        = &cli.StringFlag{Name: "op-reth", EnvVars: env("OP_RETH"), Usage: "Path of the op-reth of --engines=reth."}
	daFlag          = &cli.StringFlag{Name: "da", EnvVars: env("DA"), Value: "calldata", Usage: "Where batches are posted: calldata or blobs."}
	noBatcherFlag   = &cli.BoolFlag{Name: "no-batcher", EnvVars: env("NO_BATCHER"), Usage: "Run no op-batchers, and print how to start yours."}
	p2pFlag         = &cli.BoolFlag{Name: "p2p", EnvVars: env("P2P"), Usage: "Gossip unsafe blocks to peers."}
	streamsFlag     = &cli.BoolFlag{Name: "streams", EnvVars: env("STREAMS"), Usage: "Serve the Subblocks (formerly Flashblocks) streams."}
	encryptedFlag   = &cli.BoolFlag{Name: "encrypted", EnvVars: env("ENCRYPTED"), Value: true, Usage: "Take encrypted bundles."}
	relaysFlag      = &cli.StringFlag{Name: "relays", EnvVars: env("RELAYS"), Value: string(relay.Bundles), Usage: "Which messages operators relay in their slot: off, bundles, or all (also those of plain transactions)."}
	bundleOrderFlag = &cli.StringFlag{Name: "bundles.order", EnvVars: env("BUNDLES_ORDER"), Value: string(builder.Arrival), Usage: "Which of several bundles wins: the first (arrival), or the one that pays most (auction)."}
	bundleShareFlag = &cli.Uint64Flag{Name: "bundles.share", EnvVars: env("BUNDLES_SHARE"), Value: protocol.DefaultBundleShare, Usage: "Percentage of a block in which bundles and relays go before plain transactions."}
	orderFlag       = &cli.StringFlag{Name: "order", EnvVars: env("ORDER"), Value: string(engine.Priority), Usage: "Order of plain transactions: by tip (priority), or by arrival (fcfs)."}
	loadFlag        = &cli.IntFlag{Name: "load", EnvVars: env("LOAD"), Usage: "Plain transfers per second sent to each rollup."}
	logFileFlag     = &cli.StringFlag{Name: "log.file", EnvVars: env("LOG_FILE"), Usage: "File for the log of all services. Default: devnet.log in the data directory."}
	logLevelFlag    = &cli.StringFlag{Name: "log.level", EnvVars: env("LOG_LEVEL"), Value: "info", Usage: "Least level that is logged: trace, debug, info, warn or error."}
	bundlesFlag     = &cli.IntFlag{Name: "bundles", EnvVars: env("BUNDLES"), Usage: "Bundles over the first two rollups sent per minute; every fourth reverts."}
	forFlag         = &cli.DurationFlag{Name: "for", EnvVars: env("FOR"), Usage: "Stop after this time. 0: run until interrupted."}

	// stockGeth is what make stock-geth builds.
	stockGeth = "build/stock/op-geth"

	l1PortFlag        = portFlag("l1.port", "L1_PORT", 8545, "L1 RPC")
	beaconPortFlag    = portFlag("l1.beacon-port", "L1_BEACON_PORT", 5052, "L1 beacon API")
	l2PortFlag        = portFlag("l2.port", "L2_PORT", 9545, "RPC of the first rollup; the others get the ports after it")
	nodePortFlag      = portFlag("node.port", "NODE_PORT", 7545, "op-node RPC")
	sequencerPortFlag = portFlag("sequencer.port", "SEQUENCER_PORT", 7546, "sharedseq RPC")
	statusPortFlag    = portFlag("status.port", "STATUS_PORT", 7547, "status page")
	metricsPortFlag   = &cli.IntFlag{Name: "metrics.port", EnvVars: env("METRICS_PORT"), Value: 7300, Usage: "Port of op-node's metrics; 0: none are served."}
	freePortsFlag     = &cli.BoolFlag{Name: "free-ports", EnvVars: env("FREE_PORTS"), Usage: "Listen on free ports instead of fixed ones."}

	reportFlag = &cli.StringFlag{Name: "report", EnvVars: env("REPORT"), Value: filepath.Join("build", "reports", "demo.json"), Usage: "File for the report."}
)

func portFlag(name, envName string, value int, of string) *cli.IntFlag {
	return &cli.IntFlag{Name: name, EnvVars: env(envName), Value: value, Usage: "Port of the " + of + "; 0: a free one."}
}

var commonFlags = []cli.Flag{
	dataDirFlag, artifactsFlag, l1BlockTimeFlag, l2BlockTimeFlag, operatorsFlag, separateFlag, subblocksFlag, enginesFlag, gethFlag, rethFlag, daFlag, logFileFlag, logLevelFlag,
}

// commonWithout are the common flags but for some.
func commonWithout(left ...cli.Flag) []cli.Flag {
	return slices.DeleteFunc(slices.Clone(commonFlags), func(f cli.Flag) bool { return slices.Contains(left, f) })
}

var upFlags = slices.Concat(commonFlags, []cli.Flag{
	chainsFlag, setsFlag, kindsFlag, stateFlag, archiveFlag, abiFlag, consoleFlag, karstInFlag, lagoonInFlag, leanGenesisFlag, noLegacyFlag, noBatcherFlag, p2pFlag, streamsFlag, encryptedFlag, relaysFlag, orderFlag, bundleOrderFlag, bundleShareFlag, loadFlag, forFlag, l1PortFlag, beaconPortFlag, l2PortFlag, nodePortFlag, sequencerPortFlag, statusPortFlag, metricsPortFlag, freePortsFlag, bundlesFlag,
}, []cli.Flag{gatewayClientFlag})

var indexFlag = &cli.IntFlag{Name: "index", Usage: "Which operator, from 0."}

// operatorFlags are of a command that devnet starts itself.
var operatorFlags = []cli.Flag{&cli.StringFlag{Name: dataDirFlag.Name, Usage: "Directory of the devnet."}, indexFlag}

var demoFlags = slices.Concat(commonFlags, []cli.Flag{karstInFlag, lagoonInFlag, noLegacyFlag, loadFlag, reportFlag})

// baseConfig reads the common flags. The file is the log.
func baseConfig(c *cli.Context) (devnet.Config, *os.File, error) {
	fail := func(err error) (devnet.Config, *os.File, error) { return devnet.Config{}, nil, err }
	if n := c.Int(loadFlag.Name); n < 0 || n > 5000 {
		return fail(fmt.Errorf("--%s: %d: expected 0 to 5000 transfers per second", loadFlag.Name, n))
	}
	cfg := devnet.DefaultConfig(nil)
	cfg.Dir, cfg.Artifacts = c.String(dataDirFlag.Name), c.String(artifactsFlag.Name)
	cfg.L1BlockTime, cfg.L2BlockTime = c.Uint64(l1BlockTimeFlag.Name), c.Uint64(l2BlockTimeFlag.Name)
	cfg.KarstIn, cfg.LagoonIn = c.Duration(karstInFlag.Name), c.Duration(lagoonInFlag.Name)
	cfg.Operators, cfg.Separate, cfg.Subblocks = c.Int(operatorsFlag.Name), c.Bool(separateFlag.Name), c.Int(subblocksFlag.Name)
	if cfg.Operators == 0 { // which means 1 in a Config
		return fail(fmt.Errorf("--%s: 0: expected 1 or more", operatorsFlag.Name))
	}
	if err := readEngines(c, &cfg); err != nil {
		return fail(err)
	}
	switch da := c.String(daFlag.Name); da {
	case "calldata":
	case "blobs":
		cfg.Blobs = true
	default:
		return fail(fmt.Errorf("--%s: %q: expected calldata or blobs", daFlag.Name, da))
	}
	level, err := oplog.LevelFromString(c.String(logLevelFlag.Name))
	if err != nil {
		return fail(fmt.Errorf("--%s: %q: expected trace, debug, info, warn or error", logLevelFlag.Name, c.String(logLevelFlag.Name)))
	}
	cfg.LogLevel = c.String(logLevelFlag.Name)
	// Checked before anything is written.
	probe := cfg
	probe.Log = log.NewLogger(log.DiscardHandler())
	if err := probe.Check(); err != nil {
		return fail(err)
	}
	path := c.String(logFileFlag.Name)
	if path == "" {
		if cfg.Dir == "" {
			dir, err := os.MkdirTemp("", "devnet-")
			if err != nil {
				return fail(err)
			}
			cfg.Dir, cfg.RemoveDir = dir, true
		} else if err := os.MkdirAll(cfg.Dir, 0o755); err != nil {
			return fail(fmt.Errorf("--%s: %w", dataDirFlag.Name, err))
		}
		path = filepath.Join(cfg.Dir, "devnet.log")
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fail(fmt.Errorf("--%s: %w", logFileFlag.Name, err))
	}
	cfg.Log = serviceLog(logqueue.NewPlain(file), level) // the file may be a pipe
	log.SetDefault(cfg.Log)                              // geth and the fake proof of stake log there
	return cfg, file, nil
}

// readEngines gives each operator its kind of execution client.
func readEngines(c *cli.Context, cfg *devnet.Config) error {
	cfg.Geth = c.String(gethFlag.Name)
	cfg.Reth = c.String(rethFlag.Name)
	var modes []devnet.EngineMode
	for _, name := range list(c.String(enginesFlag.Name)) {
		modes = append(modes, devnet.EngineMode(name))
	}
	stock, process := slices.Contains(modes, devnet.Stock), slices.Contains(modes, devnet.Process)
	switch {
	case len(modes) == 0 && cfg.Reth != "":
		cfg.Engines = devnet.Reth
		return nil
	case len(modes) == 0:
		return nil
	case len(modes) > max(1, cfg.Operators):
		return fmt.Errorf("--%s: %d entries for %d operators: expected at most one for each", enginesFlag.Name, len(modes), cfg.Operators)
	case slices.Contains(modes, devnet.Reth) && cfg.Reth == "":
		return fmt.Errorf("--%s: reth: expected --%s too, the path of an op-reth", enginesFlag.Name, rethFlag.Name)
	case stock && process:
		return fmt.Errorf("--%s: stock and process would share one --%s: expected embedded beside stock", enginesFlag.Name, gethFlag.Name)
	case stock && !c.IsSet(gethFlag.Name):
		cfg.Geth = stockGeth
	case process && !c.IsSet(gethFlag.Name):
		cfg.Geth = besideUs(cfg.Geth)
	}
	cfg.Engines = modes[0]
	if len(modes) > 1 {
		cfg.EnginesOf = map[int]devnet.EngineMode{}
		for i := range cfg.Operators {
			cfg.EnginesOf[i] = modes[i%len(modes)]
		}
	}
	return nil
}

// besideUs finds an installed program: the file if it is there, else the one of its name in this program's directory.
func besideUs(file string) string {
	if _, err := os.Stat(file); err == nil {
		return file
	}
	us, err := os.Executable()
	if err != nil {
		return file
	}
	beside := filepath.Join(filepath.Dir(us), filepath.Base(file))
	if _, err := os.Stat(beside); err != nil {
		return file
	}
	return beside
}

// readChains returns those of --chains, or without it those of --dependency-sets.
func readChains(c *cli.Context) ([]uint64, []genesis.Set, error) {
	sets, err := genesis.ParseSets(c.String(setsFlag.Name))
	if err != nil {
		return nil, nil, fmt.Errorf("--%s: %w", setsFlag.Name, err)
	}
	if len(sets) > 0 && !c.IsSet(chainsFlag.Name) {
		return genesis.ChainsOf(sets), sets, nil
	}
	chains, err := parseChains(c.String(chainsFlag.Name))
	if err != nil {
		return nil, nil, err
	}
	return chains, sets, genesis.CheckSets(sets, chains)
}

func parseChains(s string) ([]uint64, error) {
	ids, err := input.ParseNumbers(s)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w: expected chain IDs, separated by commas", chainsFlag.Name, err)
	}
	if len(ids) == 0 {
		return nil, fmt.Errorf("--%s: there is none: expected chain IDs, separated by commas", chainsFlag.Name)
	}
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			return nil, fmt.Errorf("--%s: chain %d is named twice", chainsFlag.Name, id)
		}
	}
	return ids, nil
}

// parsePorts gives the fixed ports.
func parsePorts(c *cli.Context, chains []uint64) (devnet.Ports, error) {
	if c.Bool(freePortsFlag.Name) {
		return devnet.Ports{}, nil
	}
	used := map[int]string{}
	check := func(name string, port int) error {
		if port < 0 || port > math.MaxUint16 {
			return fmt.Errorf("--%s: %d: expected a port between 0 and %d", name, port, math.MaxUint16)
		}
		if other, taken := used[port]; taken && port != 0 {
			return fmt.Errorf("--%s: port %d is also that of --%s", name, port, other)
		}
		used[port] = name
		return nil
	}
	// Other operators' ports are this far behind those of the one before.
	p := devnet.Ports{Engines: map[uint64]int{}, Stride: max(10, len(chains))}
	for _, f := range []struct {
		flag *cli.IntFlag
		port *int
	}{
		{l1PortFlag, &p.L1}, {beaconPortFlag, &p.Beacon}, {nodePortFlag, &p.Node}, {sequencerPortFlag, &p.SharedSequencer}, {statusPortFlag, &p.Status},
		{metricsPortFlag, &p.Metrics},
	} {
		*f.port = c.Int(f.flag.Name)
		if err := check(f.flag.Name, *f.port); err != nil {
			return p, err
		}
	}
	first := c.Int(l2PortFlag.Name)
	for i, id := range chains {
		port := first
		if first != 0 {
			port += i
		}
		if err := check(l2PortFlag.Name, port); err != nil {
			return p, err
		}
		p.Engines[id] = port
	}
	return p, nil
}

// list splits what is separated by commas.
func list(s string) (out []string) {
	for _, part := range strings.Split(s, ",") {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, part)
		}
	}
	return out
}
