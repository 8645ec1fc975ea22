//go:build !demo

package main

import (
	"fmt"
	"path/filepath"

	"github.com/ethereum/go-ethereum/log"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/soak"
)

var (
	soakMinutesFlag = &cli.Float64Flag{Name: minutesFlag.Name, EnvVars: env("MINUTES"), Value: 5, Usage: "For how long visitors come, 60 a minute. A slow machine takes longer for the same number."}
	soakSeedFlag    = &cli.Uint64Flag{Name: seedFlag.Name, EnvVars: env("SOAK_SEED"), Value: 1, Usage: "Seed of the moments at which visitors hang up."}
	soakLogsFlag    = &cli.StringFlag{Name: "logs", EnvVars: env("SOAK_LOGS"), Value: filepath.Join("build", "soak"), Usage: "Directory for the logs and profiles of runs that fail."}
	soakReportFlag  = reportFlagFor("SOAK_REPORT", "soak.json")
)

var soakCommand = &cli.Command{
	Name: "soak", Usage: "have ever new visitors use all public methods of a set, and fail if its processes grow with them", Action: runSoak,
	Flags: []cli.Flag{soakMinutesFlag, soakSeedFlag, chaosEnginesFlag, rethFlag, chaosProgramsFlag, soakLogsFlag, soakReportFlag},
}

func runSoak(c *cli.Context) error {
	length, err := parseMinutes(c, soakMinutesFlag)
	if err != nil {
		return err
	}
	programs, err := chaosPrograms(c)
	if err != nil {
		return err
	}
	log.SetDefault(log.NewLogger(log.DiscardHandler())) // of the L1 in this process
	report, err := soak.Run(c.Context, soak.Config{
		Programs: programs, Visitors: max(1, int(length/soak.VisitEvery)), Seed: c.Uint64(soakSeedFlag.Name), Logs: c.String(soakLogsFlag.Name), Out: c.App.Writer,
	})
	if err != nil {
		return err
	}
	if err := publish(c, c.String(soakReportFlag.Name), report); err != nil {
		return err
	}
	if len(report.Violations) > 0 {
		return fmt.Errorf("the soak has failed: compare the profiles in %s with `go tool pprof -base <before> <after>`", report.Logs)
	}
	return nil
}
