//go:build !demo

package main

import (
	"cmp"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/abuse"
)

var (
	abuseMinutesFlag = &cli.Float64Flag{Name: minutesFlag.Name, EnvVars: env("MINUTES"), Value: 0.5, Usage: "For how long each abuse lasts."}
	abuseOnlyFlag    = &cli.StringFlag{Name: "only", EnvVars: env("ABUSE_ONLY"), Usage: "Measure only the abuses whose names contain this text, after the run without one."}
	abuseReportFlag  = reportFlagFor("ABUSE_REPORT", "abuse.json")
)

var abuseCommand = &cli.Command{
	Name: "abuse", Usage: "measure how long paying users wait while strangers send work that costs them nothing", Action: measureAbuse,
	Flags: slices.Concat(commonWithout(operatorsFlag), []cli.Flag{latencyOperatorsFlag, abuseMinutesFlag, abuseOnlyFlag, abuseReportFlag}),
}

func measureAbuse(c *cli.Context) error {
	each, err := parseMinutes(c, abuseMinutesFlag)
	if err != nil {
		return err
	}
	return measure(c, func(dc devnet.Config) (printed, error) {
		dc.Subblocks = cmp.Or(dc.Subblocks, 5)
		return abuse.Run(c.Context, abuse.Config{Devnet: dc, Each: each, Only: c.String(abuseOnlyFlag.Name), Out: c.App.Writer})
	})
}
