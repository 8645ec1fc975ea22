//go:build !demo

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

var (
	benchReportFlag = reportFlagFor("BENCH_REPORT", "bench.json")
	benchQuickFlag  = &cli.BoolFlag{Name: "quick", EnvVars: env("QUICK"), Usage: "Few and short rounds."}
	roundsFlag      = &cli.IntFlag{Name: "rounds", EnvVars: env("ROUNDS"), Usage: "Rounds beside stock. 0: up to 3, by the scenario."}
	onlyFlag        = &cli.StringFlag{Name: "only", EnvVars: env("ONLY"), Usage: "Scenarios to run, separated by commas: " + strings.Join(bench.Scenarios(), ", ") + ". Empty: all but the last three."}
	rowsFlag        = &cli.StringFlag{Name: "rows", Usage: "A regular expression for the names of the rows to run in the scenario set. 'remote writes' selects the writes of the scenario gateway. Empty: all."}
	stockFlag       = &cli.StringFlag{Name: "stock", EnvVars: env("STOCK"), Value: filepath.Join("build", "stock"), Usage: "Directory of stock's binaries: op-node, op-geth, and for the drill op-conductor."}
	benchNodeFlag   = &cli.StringFlag{Name: "op-node", EnvVars: env("OP_NODE"), Value: filepath.Join("bin", "op-node"), Usage: "Our op-node."}
	profilesFlag    = &cli.StringFlag{Name: "profiles", Usage: "Directory for CPU profiles of op-node and op-geth in each measurement. Empty: none."}
	previousFlag    = &cli.StringFlag{Name: "previous", Usage: "An earlier release to compare with, as <name>=<directory of its op-node, op-geth and devnet>."}
	rethBuildFlag   = &cli.StringFlag{Name: "op-reth-build", Usage: "How op-reth was compiled, for the report."}
	mergeFlag       = &cli.StringFlag{Name: "merge", EnvVars: env("MERGE"), Usage: "Files with parts of the report that were measured before, separated by commas."}
	// benchOperatorsFlag is read by baseConfig. Each scenario has its own number.
	benchOperatorsFlag = &cli.IntFlag{Name: operatorsFlag.Name, Value: 1, Hidden: true}
)

var benchFlags = slices.Concat(
	commonWithout(operatorsFlag, separateFlag, dataDirFlag),
	[]cli.Flag{benchOperatorsFlag, benchQuickFlag, roundsFlag, onlyFlag, rowsFlag, stockFlag, benchNodeFlag, profilesFlag, previousFlag, rethBuildFlag, mergeFlag, benchReportFlag},
)

var benchCommand = &cli.Command{
	Name: "bench", Usage: "measure rollups that are sequenced together beside stock ones", Flags: benchFlags, Action: measureAll,
}

func measureAll(c *cli.Context) error {
	only := list(c.String(onlyFlag.Name))
	for _, name := range only {
		if name != none && !slices.Contains(bench.Scenarios(), name) {
			return fmt.Errorf("--%s: %q: expected some of %s", onlyFlag.Name, name, strings.Join(bench.Scenarios(), ", "))
		}
	}
	dc, logFile, err := baseConfig(c)
	if err != nil {
		return err
	}
	defer logFile.Close()
	if dc.RemoveDir { // it holds the log alone: every round has a directory of its own
		defer os.RemoveAll(dc.Dir)
	}
	cfg := bench.DefaultConfig(c.App.Writer, dc.Log)
	dc.Dir, dc.RemoveDir = "", false
	if !c.IsSet(enginesFlag.Name) {
		dc.Engines = devnet.Embedded // scenarios choose an op-reth themselves
	}
	cfg.Devnet, cfg.Quick, cfg.Only, cfg.Commit = dc, c.Bool(benchQuickFlag.Name), only, fmt.Sprintf("%.8s", version.Commit())
	cfg.Rounds = c.Int(roundsFlag.Name)
	if cfg.Rounds < 0 || cfg.Rounds > 100 {
		return fmt.Errorf("--%s: %d: expected 0 to 100", roundsFlag.Name, cfg.Rounds)
	}
	if rows := c.String(rowsFlag.Name); rows != "" {
		if cfg.Rows, err = regexp.Compile(rows); err != nil {
			return fmt.Errorf("--%s: %w", rowsFlag.Name, err)
		}
	}
	cfg.Stock, cfg.Node = c.String(stockFlag.Name), c.String(benchNodeFlag.Name)
	cfg.Profiles = c.String(profilesFlag.Name)
	cfg.RethBuild = c.String(rethBuildFlag.Name)
	if previous := c.String(previousFlag.Name); previous != "" {
		cfg.PreviousName, cfg.Previous, _ = strings.Cut(previous, "=")
		if cfg.Previous == "" || slices.Contains([]string{"", bench.Stock, bench.Ours}, cfg.PreviousName) {
			return fmt.Errorf("--%s: %q: expected <name of the release>=<directory>", previousFlag.Name, previous)
		}
	}
	rep := new(bench.Report)
	for _, path := range list(c.String(mergeFlag.Name)) {
		if err := rep.Merge(path); err != nil {
			return fmt.Errorf("--%s: %w", mergeFlag.Name, err)
		}
	}
	path := c.String(benchReportFlag.Name)
	cfg.Save = func(r *bench.Report) error { return writeReport(path, r) }
	if err := bench.Run(c.Context, cfg, rep); err != nil {
		if rep.When.IsZero() { // nothing has run
			return err
		}
		return errors.Join(fmt.Errorf("%w. The errors, and all that was measured, are in %s", err, path), writeReport(path, rep))
	}
	if err := writeReport(path, rep); err != nil {
		return err
	}
	fmt.Fprintln(c.App.Writer, "report: "+path)
	return nil
}

// none names no scenario: only the parts that were measured before are put together.
const none = "none"
