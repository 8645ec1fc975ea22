//go:build !demo

package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/abuse"
)

var (
	abuseMinutesFlag = &cli.Float64Flag{Name: minutesFlag.Name, EnvVars: env("MINUTES"), DefaultText: "8 s for one abuse, 30 s for all, and 60 s of overload", Usage: "For how long each row lasts."}
	abuseOnlyFlag    = &cli.StringFlag{Name: "only", EnvVars: env("ABUSE_ONLY"), Usage: "Measure only the rows whose names contain one of these texts, separated by commas: an abuse, 'each alone', 'all at once' or 'honest overload'."}
	capacityFlag     = &cli.Float64Flag{Name: "capacity", EnvVars: env("ABUSE_CAPACITY"), DefaultText: "it is found first", Usage: "Transactions a second that one core sustains. The honest overload is three times that."}
	abuseLogsFlag    = &cli.StringFlag{Name: "logs", EnvVars: env("ABUSE_LOGS"), Value: filepath.Join("build", "abuse"), Usage: "Directory for the logs and heap profiles of the row 'all at once'."}
	abuseReportFlag  = reportFlagFor("ABUSE_REPORT", "abuse.json")
	// loadBlockTimeFlag has the default of live chains.
	loadBlockTimeFlag = &cli.Uint64Flag{Name: l2BlockTimeFlag.Name, EnvVars: l2BlockTimeFlag.EnvVars, Value: 2, Usage: l2BlockTimeFlag.Usage}
)

var abuseCommand = &cli.Command{
	Name: "abuse", Usage: "measure how long paying users wait beside strangers' junk, and when they are too many themselves", Action: measureAbuse,
	Flags: slices.Concat(
		commonWithout(operatorsFlag, l2BlockTimeFlag),
		[]cli.Flag{latencyOperatorsFlag, loadBlockTimeFlag, abuseMinutesFlag, abuseOnlyFlag, capacityFlag, chaosProgramsFlag, abuseLogsFlag, abuseReportFlag},
	),
}

func measureAbuse(c *cli.Context) (err error) {
	const leastCapacity, mostCapacity = 1, 100_000
	cfg := abuse.Config{Only: list(c.String(abuseOnlyFlag.Name)), Capacity: c.Float64(capacityFlag.Name), Logs: c.String(abuseLogsFlag.Name), Out: c.App.Writer}
	if c.IsSet(capacityFlag.Name) && !(cfg.Capacity >= leastCapacity && cfg.Capacity <= mostCapacity) { //nolint:staticcheck // also for NaN
		return fmt.Errorf("--%s: %v: expected %d to %d transactions a second", capacityFlag.Name, cfg.Capacity, leastCapacity, mostCapacity)
	}
	if c.IsSet(abuseMinutesFlag.Name) {
		cfg.Each, err = parseMinutes(c, abuseMinutesFlag)
		if err != nil {
			return err
		}
	}
	needsPrograms, err := abuse.NeedsPrograms(cfg.Only)
	if err != nil {
		return fmt.Errorf("--%s: %w", abuseOnlyFlag.Name, err)
	}
	return measure(c, func(dc devnet.Config) (printed, error) {
		dc.Subblocks = cmp.Or(dc.Subblocks, 5)
		cfg.Devnet = dc
		if needsPrograms {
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
