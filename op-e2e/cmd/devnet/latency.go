//go:build !demo

package main

import (
	"cmp"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/latency"
)

var (
	latencyMinutesFlag = &cli.Float64Flag{Name: minutesFlag.Name, EnvVars: env("MINUTES"), Value: 1, Usage: "For how long."}
	latencyReportFlag  = reportFlagFor("LATENCY_REPORT", "userlatency.json")
	certificatesFlag   = &cli.BoolFlag{Name: "certificates", Usage: "Compare the latency of bundles with and without certificates, in four runs."}
	// latencyOperatorsFlag has another default.
	latencyOperatorsFlag = &cli.IntFlag{Name: operatorsFlag.Name, Value: 4, Usage: operatorsFlag.Usage}
)

var latencyFlags = slices.Concat(
	commonWithout(operatorsFlag, separateFlag),
	[]cli.Flag{chainsFlag, latencyOperatorsFlag, latencyMinutesFlag, seedFlag, encryptedFlag, loadFlag, certificatesFlag, latencyReportFlag},
)

var latencyCommand = &cli.Command{
	Name: "latency", Usage: "measure how long users wait until operators have agreed on what they sent", Flags: latencyFlags, Action: measureLatency,
}

func measureLatency(c *cli.Context) error {
	chains, err := parseChains(c.String(chainsFlag.Name))
	if err != nil {
		return err
	}
	duration, err := parseMinutes(c, latencyMinutesFlag)
	if err != nil {
		return err
	}
	return measure(c, func(dc devnet.Config) (printed, error) {
		cfg := latency.DefaultConfig(c.App.Writer, dc.Log)
		dc.Chains, dc.Encrypted, dc.Subblocks = chains, c.Bool(encryptedFlag.Name), cmp.Or(dc.Subblocks, cfg.Devnet.Subblocks)
		cfg.Devnet, cfg.Duration, cfg.Seed = dc, duration, c.Uint64(seedFlag.Name)
		if c.IsSet(loadFlag.Name) {
			cfg.Rate = c.Int(loadFlag.Name)
		}
		if c.Bool(certificatesFlag.Name) {
			return latency.CompareCertificates(c.Context, cfg)
		}
		return latency.Run(c.Context, cfg)
	})
}
