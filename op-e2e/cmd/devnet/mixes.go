//go:build !demo

package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/mixes"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
)

var (
	mixesSeedFlag    = &cli.Uint64Flag{Name: seedFlag.Name, EnvVars: env("MIXES_SEED"), Value: 1, Usage: chaosSeedFlag.Usage}
	mixesSeedsFlag   = &cli.IntFlag{Name: chaosSeedsFlag.Name, EnvVars: env("MIXES_SEEDS"), Value: 1, Usage: chaosSeedsFlag.Usage}
	mixesMinutesFlag = &cli.Float64Flag{Name: minutesFlag.Name, EnvVars: env("MINUTES"), Value: 2, Usage: "For how long each seed's load lasts."}
	mixesPrintFlag   = &cli.BoolFlag{Name: chaosPrintFlag.Name, Usage: "Print the mixes, and run nothing."}
	detailsFlag      = &cli.BoolFlag{Name: "details", Usage: "Also print the node's health every 5 s, and what has become of each flow's requests."}
	mixesReportFlag  = reportFlagFor("MIXES_REPORT", "mixes.json")
)

var mixesCommand = &cli.Command{
	Name: "mixes", Usage: "send an operator the loads that seeds draw, and check that its chains and its memory bear them", Action: runMixes,
	Flags: []cli.Flag{
		mixesSeedFlag, mixesSeedsFlag, mixesMinutesFlag, mixesPrintFlag, detailsFlag, chaosEnginesFlag, rethFlag, chaosProgramsFlag, mixesReportFlag,
		artifactsFlag, l1BlockTimeFlag, loadBlockTimeFlag, logFileFlag, logLevelFlag,
		// baseConfig reads these too.
		benchOperatorsFlag, &cli.StringFlag{Name: daFlag.Name, Value: daFlag.Value, Hidden: true}, &cli.StringFlag{Name: gethFlag.Name, Value: gethFlag.Value, Hidden: true},
	},
}

func runMixes(c *cli.Context) error {
	var drawn []mixes.Mix
	for i := range c.Int(mixesSeedsFlag.Name) {
		drawn = append(drawn, mixes.Draw(c.Uint64(mixesSeedFlag.Name)+uint64(i)))
	}
	if len(drawn) == 0 {
		return fmt.Errorf("--%s: %d: expected 1 or more", mixesSeedsFlag.Name, c.Int(mixesSeedsFlag.Name))
	}
	if c.Bool(mixesPrintFlag.Name) {
		for _, m := range drawn {
			fmt.Fprint(c.App.Writer, m)
		}
		return nil
	}
	lasts, err := parseMinutes(c, mixesMinutesFlag)
	if err != nil {
		return err
	}
	programs, err := chaosPrograms(c)
	if err != nil {
		return err
	}
	cfg := mixes.Config{Target: target.Config{Node: programs.Node, Engine: programs.Engine, Engines: programs.Engines}, Lasts: lasts, Details: io.Discard}
	if c.Bool(detailsFlag.Name) {
		cfg.Details = c.App.Writer
	}
	return measure(c, func(dc devnet.Config) (printed, error) {
		cfg.Target.Devnet = dc
		var rep mixes.Report
		for _, m := range drawn {
			dc.Log.Warn("A seed begins", "seed", m.Seed)
			result := mixes.Run(c.Context, cfg, m)
			rep = append(rep, result)
			fmt.Fprintln(c.App.Writer, result)
			if err := errors.Join(writeReport(c.String(mixesReportFlag.Name), rep), c.Err()); err != nil {
				return nil, err
			}
		}
		return rep, nil
	})
}
