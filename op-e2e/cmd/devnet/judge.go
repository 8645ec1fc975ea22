//go:build !demo

package main

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/messagecheck"
)

var (
	minutesFlag     = &cli.Float64Flag{Name: "minutes", EnvVars: env("MINUTES"), Value: 5, Usage: "For how long, from when everything runs; three fifths of it with honest operators."}
	forcedFlag      = &cli.IntFlag{Name: "forced", EnvVars: env("FORCED"), Usage: "How many invalid messages are forced into blocks. 0: as many as fit, three at least."}
	judgeSeedFlag   = &cli.Uint64Flag{Name: seedFlag.Name, EnvVars: env("JUDGE_SEED"), Value: 1, Usage: "Seed of what is sent, and of what is forced."}
	judgeChainsFlag = &cli.StringFlag{Name: chainsFlag.Name, EnvVars: env("JUDGE_CHAINS"), Value: "901,902,903", Usage: "Chain IDs of the three rollups, separated by commas."}
	drawSetsFlag    = &cli.BoolFlag{Name: "draw-sets", EnvVars: env("DRAW_SETS"), Usage: "Add a fourth rollup, and have the seed divide them into dependency sets."}
	supernodeFlag   = &cli.PathFlag{Name: "op-supernode", EnvVars: env("OP_SUPERNODE"), Usage: "Path of a stock op-supernode, with which the super roots of each dependency set are compared."}
	judgeReportFlag = reportFlagFor("JUDGE_REPORT", "judge.json")
)

// judgeOperatorsFlag is read by baseConfig. There are always two.
var judgeOperatorsFlag = &cli.IntFlag{Name: operatorsFlag.Name, Value: 2, Hidden: true}

var judgeFlags = slices.Concat(
	commonWithout(operatorsFlag, separateFlag),
	[]cli.Flag{judgeChainsFlag, judgeOperatorsFlag, minutesFlag, forcedFlag, judgeSeedFlag, drawSetsFlag, supernodeFlag, judgeReportFlag},
)

var judgeCommand = &cli.Command{
	Name: "judge", Usage: "send valid and invalid messages over three rollups, and compare with op-supernode", Flags: judgeFlags, Action: judge,
}

// judge compares what the sequencer makes of messages with op-supernode.
func judge(c *cli.Context) error {
	chains, err := parseChains(c.String(judgeChainsFlag.Name))
	if err != nil {
		return err
	}
	if len(chains) != messagecheck.Chains {
		return fmt.Errorf("--%s: %v: expected %d", judgeChainsFlag.Name, chains, messagecheck.Chains)
	}
	duration, err := parseMinutes(c, minutesFlag)
	if err != nil {
		return err
	}
	forced := c.Int(forcedFlag.Name)
	if forced < 0 {
		return fmt.Errorf("--%s: %d: expected 0 or more", forcedFlag.Name, forced)
	}
	return measure(c, func(dc devnet.Config) (printed, error) {
		dc.Chains = chains
		cfg := messagecheck.DefaultConfig(c.App.Writer, dc.Log)
		cfg.Devnet, cfg.Duration, cfg.Forced, cfg.Seed = messagecheck.Prepare(dc), duration, forced, c.Uint64(judgeSeedFlag.Name)
		cfg.DrawSets, cfg.Supernode = c.Bool(drawSetsFlag.Name), c.Path(supernodeFlag.Name)
		return messagecheck.Run(c.Context, cfg)
	})
}
