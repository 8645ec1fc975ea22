//go:build !demo

package main

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/abuse"
)

var (
	abuseMinutesFlag = &cli.Float64Flag{Name: minutesFlag.Name, EnvVars: env("MINUTES"), Value: 0.5, Usage: "For how long each abuse lasts."}
	abuseOnlyFlag    = &cli.StringFlag{Name: "only", EnvVars: env("ABUSE_ONLY"), Usage: "Measure only the abuses whose names contain this text, after the run without one. 'at once' has all of them, on real processes."}
	abuseLogsFlag    = &cli.StringFlag{Name: "logs", EnvVars: env("ABUSE_LOGS"), Value: filepath.Join("build", "abuse"), Usage: "Directory for the logs and heap profiles of the real processes."}
	abuseReportFlag  = reportFlagFor("ABUSE_REPORT", "abuse.json")
)

var abuseCommand = &cli.Command{
	Name: "abuse", Usage: "measure how long paying users wait while strangers send work that costs them nothing", Action: measureAbuse,
	Flags: slices.Concat(commonWithout(operatorsFlag), []cli.Flag{latencyOperatorsFlag, abuseMinutesFlag, abuseOnlyFlag, chaosProgramsFlag, abuseLogsFlag, abuseReportFlag}),
}

func measureAbuse(c *cli.Context) error {
	each, err := parseMinutes(c, abuseMinutesFlag)
	if err != nil {
		return err
	}
	return measure(c, func(dc devnet.Config) (printed, error) {
		dc.Subblocks = cmp.Or(dc.Subblocks, 5)
		cfg := abuse.Config{Devnet: dc, Each: each, Only: c.String(abuseOnlyFlag.Name), Logs: c.String(abuseLogsFlag.Name), Out: c.App.Writer}
		if abuse.NeedsPrograms(cfg.Only) {
			engines := dc.Engines
			if engines == devnet.Embedded {
				engines = devnet.Process
			}
			cfg.Programs, err = findPrograms(c, engines)
			if err != nil {
				return nil, err
			}
		}
		return abuse.Run(c.Context, cfg)
	})
}
