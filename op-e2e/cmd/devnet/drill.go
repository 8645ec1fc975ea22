//go:build !demo

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/conductor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/failover"
)

var (
	killsFlag          = &cli.IntFlag{Name: "kills", EnvVars: env("KILLS"), Value: 30, Usage: "How often the leader is killed."}
	conductorKillsFlag = &cli.IntFlag{Name: "conductor-kills", EnvVars: env("CONDUCTOR_KILLS"), Value: conductor.DefaultKills, Usage: "How often op-conductor's leader is killed, for comparison. 0: it is not measured."}
	seedFlag           = &cli.Uint64Flag{Name: "seed", EnvVars: env("SEED"), Value: 1, Usage: "Seed of the moments of the kills."}
	quickFlag          = &cli.BoolFlag{Name: "quick", EnvVars: env("QUICK"), Usage: "Few kills, short faults, no comparison; other flags change that."}
	drillReportFlag    = reportFlagFor("DRILL_REPORT", "drill.json")
)

// drillOperatorsFlag is read by baseConfig. There are always four.
var drillOperatorsFlag = &cli.IntFlag{Name: operatorsFlag.Name, Value: 4, Hidden: true}

var drillFlags = slices.Concat(
	commonWithout(operatorsFlag, separateFlag),
	[]cli.Flag{chainsFlag, drillOperatorsFlag, killsFlag, conductorKillsFlag, stockFlag, seedFlag, quickFlag, loadFlag, drillReportFlag},
)

// drillCommands are drill, and a command that drill starts as a process.
var drillCommands = []*cli.Command{
	{Name: "drill", Usage: "kill leaders of four operators, and report what users notice", Flags: drillFlags, Action: drill},
	{Name: conductorUnit, Hidden: true, Usage: "be one operator of an op-conductor cluster", ArgsUsage: "<configuration>", Action: func(c *cli.Context) error {
		return conductor.RunUnit(c.Context, c.Args().First(), os.Stdout)
	}},
}

const conductorUnit = "conductor-unit"

// quickFault is how long the faults of a quick drill are.
const quickFault = 10 * time.Second

// drill kills leaders.
func drill(c *cli.Context) error {
	chains, err := parseChains(c.String(chainsFlag.Name))
	if err != nil {
		return err
	}
	for _, f := range []*cli.IntFlag{killsFlag, conductorKillsFlag} {
		if n := c.Int(f.Name); n < 0 || n > 1000 {
			return fmt.Errorf("--%s: %d: expected 0 to 1000", f.Name, n)
		}
	}
	return measure(c, func(dc devnet.Config) (printed, error) { return drillOn(c, dc, chains) })
}

func drillOn(c *cli.Context, dc devnet.Config, chains []uint64) (printed, error) {
	cfg := failover.DefaultConfig(c.App.Writer, dc.Log)
	dc.Chains, dc.Archive = chains, true
	cfg.Devnet, cfg.Seed, cfg.Kills = dc, c.Uint64(seedFlag.Name), c.Int(killsFlag.Name)
	if c.IsSet(loadFlag.Name) {
		// To each chain, through all operators together.
		cfg.Rate = c.Int(loadFlag.Name) / cfg.Devnet.Operators
	}
	compare := c.Int(conductorKillsFlag.Name)
	if c.Bool(quickFlag.Name) {
		cfg.Stop, cfg.Cut, cfg.Freeze = quickFault, quickFault, quickFault
		if !c.IsSet(killsFlag.Name) {
			cfg.Kills = 3
		}
		if !c.IsSet(conductorKillsFlag.Name) {
			compare = 0
		}
	}
	if compare > 0 {
		stock := c.String(stockFlag.Name)
		if _, err := os.Stat(filepath.Join(stock, "op-conductor")); err != nil { // it would be missed only after the whole drill
			return nil, fmt.Errorf("--%s: %w: `make drill` builds upstream's programs, and --%s 0 does without them", stockFlag.Name, err, conductorKillsFlag.Name)
		}
		self, err := os.Executable()
		if err != nil {
			return nil, err
		}
		cfg.Conductor = &conductor.Config{Kills: compare, Seed: cfg.Seed, Artifacts: dc.Artifacts, Stock: stock, Unit: []string{self, conductorUnit}, Log: dc.Log}
	}
	return failover.Run(c.Context, cfg)
}
