//go:build !demo

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/compose"
)

// composeTime bounds what looks at a devnet or stops it: many times what it takes. What waits for it has bounds
// of its own.
const composeTime = 20 * time.Minute

func composeEnv(name string) []string { return env("COMPOSE_" + name) }

var (
	composeDirFlag  = &cli.PathFlag{Name: "dir", EnvVars: composeEnv("DIR"), Value: filepath.Join("build", "compose"), Usage: "Directory of the devnet's files."}
	projectFlag     = &cli.StringFlag{Name: "project", EnvVars: composeEnv("PROJECT"), Value: "sharedseq", Usage: "docker compose's name for the devnet."}
	countFlag       = &cli.IntFlag{Name: "chains", EnvVars: composeEnv("CHAINS"), Value: 2, Usage: "How many rollups; their chain IDs are 901 and what follows."}
	composeSetsFlag = &cli.StringFlag{Name: setsFlag.Name, EnvVars: composeEnv("DEPENDENCY_SETS"), Usage: setsFlag.Usage}
	membersFlag     = &cli.IntFlag{Name: "operators", EnvVars: composeEnv("OPERATORS"), Value: 4, Usage: "How many operators; 1 sequences alone."}
	followersFlag   = &cli.IntFlag{Name: "followers", EnvVars: composeEnv("FOLLOWERS"), Value: 2, Usage: "How many followers of a set have the chains' keys, and serve batchers and proposer."}
	blockTimeFlag   = &cli.Uint64Flag{Name: "block-time", EnvVars: composeEnv("BLOCK_TIME"), Value: compose.DefaultBlockTime, Usage: "Seconds between the rollups' blocks; L1 takes twice as long. A slower machine needs more."}
	portBaseFlag    = &cli.IntFlag{Name: "port-base", EnvVars: composeEnv("PORT_BASE"), Value: compose.DefaultPortBase, Usage: "First of the ports that are published on 127.0.0.1."}
	tagFlag         = &cli.StringFlag{Name: "tag", EnvVars: composeEnv("TAG"), Value: "dev", Usage: "Tag of the images."}
	rethImageFlag   = &cli.StringFlag{Name: "op-reth-image", EnvVars: composeEnv("OP_RETH_IMAGE"), Usage: "Image of op-reth, which all operators then run instead of our op-geth."}
	monitoringFlag  = &cli.PathFlag{Name: "monitoring", EnvVars: composeEnv("MONITORING"), Value: "ops", Usage: "Directory with prometheus/ and grafana/, for the profile " + compose.Profile + "."}
	followFlag      = &cli.BoolFlag{Name: "follow", Usage: "Go on with what is logged."}
	tailFlag        = &cli.IntFlag{Name: "tail", Value: 100, Usage: "How many lines of each container."}
	smokeFlag       = &cli.PathFlag{Name: reportFlag.Name, EnvVars: composeEnv("REPORT"), Value: filepath.Join(reportsDir, "compose.json"), Usage: reportFlag.Usage}
)

var composeCommand = &cli.Command{
	Name: "compose", Usage: "a devnet whose components are containers",
	Action: func(c *cli.Context) error {
		expected := "expected check, generate, up, status, logs, bundle, rpc, smoke, add-operator, add-chain, stop or down"
		if c.NArg() > 0 {
			return fmt.Errorf("%q is not a command of compose: %s", c.Args().First(), expected)
		}
		return errors.New("no command: " + expected)
	},
	Subcommands: []*cli.Command{
		{Name: "check", Usage: "only say what is wrong with the flags", Action: composeCheck, Flags: composeFlags},
		{Name: "generate", Usage: "only write the files: genesis, keys, docker-compose.yml, .env", Action: composeGenerate, Flags: composeFlags},
		{Name: "up", Usage: "make a devnet, or go on with the one that is there, and wait until its heads are on time", Action: composeUp, Flags: composeFlags},
		{Name: "status", Usage: "show containers, operators, heads and leaders", Flags: []cli.Flag{composeDirFlag}, Action: composeDo((*compose.Devnet).Status, composeTime)},
		{Name: "logs", Usage: "show what containers log", ArgsUsage: "[service]…", Flags: []cli.Flag{composeDirFlag, followFlag, tailFlag}, Action: composeLogs},
		{Name: "bundle", Usage: "print a signed bundle over all chains, for op-shared-sequencer bundle send", Flags: []cli.Flag{composeDirFlag}, Action: composeDo((*compose.Devnet).Bundle, composeTime)},
		{Name: "rpc", Usage: "print the URL of the first operator's sharedseq RPC", Flags: []cli.Flag{composeDirFlag}, Action: func(c *cli.Context) error {
			return composeDo(func(d *compose.Devnet, _ context.Context) error {
				_, err := fmt.Fprintln(c.App.Writer, d.RPC())
				return err
			}, composeTime)(c)
		}},
		{Name: "smoke", Usage: "heads on time, bundles over all chains, and an operator that is killed and comes back", Flags: []cli.Flag{composeDirFlag, smokeFlag}, Action: composeSmoke},
		{Name: "add-operator", Usage: "start another operator and have the others take it into the set", Flags: []cli.Flag{composeDirFlag}, Action: composeDo((*compose.Devnet).AddOperator, 0)},
		{Name: "add-chain", Usage: "start another chain at all operators and have it join", Flags: []cli.Flag{composeDirFlag}, Action: composeDo((*compose.Devnet).AddChain, 0)},
		{Name: "stop", Usage: "stop the containers; up goes on with them", Flags: []cli.Flag{composeDirFlag}, Action: composeDo((*compose.Devnet).Stop, composeTime)},
		{Name: "down", Usage: "remove containers, volumes and files", Flags: []cli.Flag{composeDirFlag, projectFlag}, Action: func(c *cli.Context) error {
			return compose.Down(c.Context, c.Path(composeDirFlag.Name), c.String(projectFlag.Name), c.App.Writer)
		}},
		{Name: "install-keys", Hidden: true, Usage: "put an operator's keys into its volume", Flags: []cli.Flag{fromFlag, toFlag}, Action: func(c *cli.Context) error {
			return compose.InstallKeys(c.Path(fromFlag.Name), c.Path(toFlag.Name))
		}},
	},
}

var (
	fromFlag = &cli.PathFlag{Name: "from", Required: true}
	toFlag   = &cli.PathFlag{Name: "to", Required: true}

	blobsFlag    = &cli.StringFlag{Name: daFlag.Name, EnvVars: composeEnv("DA"), Value: daFlag.Value, Usage: daFlag.Usage}
	composeFlags = []cli.Flag{composeDirFlag, projectFlag, countFlag, composeSetsFlag, membersFlag, followersFlag, blockTimeFlag, blobsFlag, portBaseFlag, tagFlag, rethImageFlag, artifactsFlag, monitoringFlag}
)

func composeConfig(c *cli.Context) (compose.Config, error) {
	monitoring, err := filepath.Abs(c.Path(monitoringFlag.Name))
	if err != nil {
		return compose.Config{}, err
	}
	// What is not given is that of the devnet that is there, or else the default.
	var cfg compose.Config
	there, err := compose.Existing(c.Path(composeDirFlag.Name))
	if err != nil {
		return cfg, err
	}
	if there != nil {
		cfg = *there
	}
	for name, take := range map[string]func(name string){
		countFlag.Name:       func(name string) { cfg.Chains = c.Int(name) },
		composeSetsFlag.Name: func(name string) { cfg.DependencySets = c.String(name) },
		membersFlag.Name:     func(name string) { cfg.Operators = c.Int(name) },
		followersFlag.Name:   func(name string) { cfg.Followers = c.Int(name) },
		blockTimeFlag.Name:   func(name string) { cfg.BlockTime = c.Uint64(name) },
		portBaseFlag.Name:    func(name string) { cfg.PortBase = c.Int(name) },
		projectFlag.Name:     func(name string) { cfg.Project = c.String(name) },
		tagFlag.Name:         func(name string) { cfg.Tag = c.String(name) },
		rethImageFlag.Name:   func(name string) { cfg.Reth = c.String(name) },
		blobsFlag.Name:       func(name string) { cfg.Blobs = c.String(name) == "blobs" },
	} {
		if there == nil || c.IsSet(name) {
			take(name)
		}
	}
	if there == nil && !c.IsSet(countFlag.Name) {
		cfg.FitSets()
	}
	cfg.Artifacts, cfg.Monitoring = c.String(artifactsFlag.Name), monitoring
	if da := c.String(blobsFlag.Name); da != "calldata" && da != "blobs" {
		return cfg, fmt.Errorf("--%s: %q: expected calldata or blobs", blobsFlag.Name, da)
	}
	if cfg.BlockTime == 0 {
		return cfg, fmt.Errorf("--%s: 0: expected 1 or more seconds", blockTimeFlag.Name)
	}
	return cfg, cfg.Check()
}

func composeGenerate(c *cli.Context) error {
	cfg, err := composeConfig(c)
	if err != nil {
		return err
	}
	return compose.Generate(c.Context, c.Path(composeDirFlag.Name), cfg)
}

// composeCheck says what is wrong with what a devnet is asked for, before images are built for it.
func composeCheck(c *cli.Context) error {
	_, err := composeConfig(c)
	return err
}

func composeUp(c *cli.Context) error {
	cfg, err := composeConfig(c)
	if err != nil {
		return err
	}
	d, err := compose.Up(c.Context, c.Path(composeDirFlag.Name), cfg, c.App.Writer)
	if err != nil {
		return err
	}
	return d.Describe()
}

// composeDo is a command without arguments on a devnet that is there, within a time if that is not 0.
func composeDo(f func(*compose.Devnet, context.Context) error, within time.Duration) cli.ActionFunc {
	return func(c *cli.Context) error {
		ctx := c.Context
		if within > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, within)
			defer cancel()
		}
		d, err := compose.Open(ctx, c.Path(composeDirFlag.Name), c.App.Writer)
		if err != nil {
			return err
		}
		return f(d, ctx)
	}
}

func composeLogs(c *cli.Context) error {
	return composeDo(func(d *compose.Devnet, ctx context.Context) error {
		return d.Logs(ctx, c.Bool(followFlag.Name), c.Int(tailFlag.Name), c.Args().Slice())
	}, 0)(c)
}

func composeSmoke(c *cli.Context) error {
	return composeDo(func(d *compose.Devnet, ctx context.Context) error {
		rep, err := d.Smoke(ctx)
		path := c.Path(smokeFlag.Name)
		if err := errors.Join(err, writeReport(path, rep)); err != nil {
			return fmt.Errorf("%w (report: %s)", err, path)
		}
		fmt.Fprintln(c.App.Writer, "report: "+path)
		return nil
	}, 0)(c)
}
