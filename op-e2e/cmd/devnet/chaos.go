//go:build !demo

package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
)

var (
	chaosSeedFlag     = &cli.Uint64Flag{Name: seedFlag.Name, EnvVars: env("CHAOS_SEED"), DefaultText: "a random one", Usage: "Seed of the first run. Further runs take the next ones."}
	chaosSeedsFlag    = &cli.IntFlag{Name: "seeds", EnvVars: env("CHAOS_SEEDS"), Value: 1, Usage: "How many runs."}
	chaosMinutesFlag  = &cli.Float64Flag{Name: minutesFlag.Name, EnvVars: env("MINUTES"), Usage: "Instead of --seeds: begin new runs for this long."}
	chaosLengthFlag   = &cli.DurationFlag{Name: "length", EnvVars: env("CHAOS_LENGTH"), Value: 2 * time.Minute, Usage: "Length of each run's schedule."}
	chaosFaultsFlag   = &cli.StringSliceFlag{Name: "faults", EnvVars: env("CHAOS_FAULTS"), DefaultText: "all", Usage: fmt.Sprintf("Kinds of faults to draw, separated by commas: %v.", schedule.Kinds())}
	chaosEnginesFlag  = &cli.StringFlag{Name: enginesFlag.Name, EnvVars: env("CHAOS_ENGINES"), DefaultText: "process; with --op-reth, reth", Usage: "The execution clients: our op-geth (process), " + stockGeth + " (stock), or op-reth (reth)."}
	chaosProgramsFlag = &cli.StringFlag{Name: "programs", EnvVars: env("CHAOS_PROGRAMS"), Value: filepath.Join("build", "programs"), Usage: "Directory with the op-node, op-geth and op-batcher to run."}
	chaosLogsFlag     = &cli.StringFlag{Name: "logs", EnvVars: env("CHAOS_LOGS"), Value: filepath.Join("build", "chaos"), Usage: "Directory for the logs of runs that fail."}
	chaosPrintFlag    = &cli.BoolFlag{Name: "print", Usage: "Print the schedules, and run nothing."}
	chaosReportFlag   = reportFlagFor("CHAOS_REPORT", "chaos.json")
)

var chaosCommand = &cli.Command{
	Name: "chaos", Usage: "inject the faults of a seed into real processes, check what users were told, and compare with upstream's sequencer", Action: runChaos,
	Flags: []cli.Flag{
		chaosSeedFlag, chaosSeedsFlag, chaosMinutesFlag, chaosLengthFlag, chaosFaultsFlag, operatorsFlag, chaosEnginesFlag, rethFlag,
		chaosProgramsFlag, chaosLogsFlag, chaosPrintFlag, chaosReportFlag,
	},
}

func runChaos(c *cli.Context) error {
	options := schedule.Options{Operators: c.Int(operatorsFlag.Name), Length: c.Duration(chaosLengthFlag.Name)}
	for _, kind := range c.StringSlice(chaosFaultsFlag.Name) {
		options.Kinds = append(options.Kinds, schedule.Kind(kind))
	}
	more, err := chaosLimit(c)
	if err := errors.Join(err, options.Check()); err != nil {
		return err
	}
	seed := c.Uint64(chaosSeedFlag.Name)
	if !c.IsSet(chaosSeedFlag.Name) {
		seed = rand.Uint64N(1e6)
	}
	if c.Bool(chaosPrintFlag.Name) {
		for i := range uint64(c.Int(chaosSeedsFlag.Name)) {
			s := schedule.Draw(seed+i, options)
			fmt.Fprint(c.App.Writer, s.String())
		}
		return nil
	}
	programs, err := chaosPrograms(c)
	if err != nil {
		return err
	}
	log.SetDefault(log.NewLogger(log.DiscardHandler())) // of the L1s in this process
	var runs chaosRuns
	for ; err == nil && more(len(runs)); seed++ {
		var result *chaos.Result
		result, err = chaos.Run(c.Context, chaos.Config{
			Schedule: schedule.Draw(seed, options), Programs: programs, Logs: c.String(chaosLogsFlag.Name), Out: c.App.Writer,
		})
		if err == nil {
			runs = append(runs, result)
			err = result.Print(c.App.Writer)
		}
	}
	return errors.Join(err, publish(c, c.String(chaosReportFlag.Name), runs), runs.failed())
}

// chaosLimit returns what says whether another run begins.
func chaosLimit(c *cli.Context) (more func(done int) bool, _ error) {
	if c.IsSet(chaosMinutesFlag.Name) {
		limit, err := parseMinutes(c, chaosMinutesFlag)
		end := time.Now().Add(limit)
		return func(int) bool { return time.Now().Before(end) }, err
	}
	seeds := c.Int(chaosSeedsFlag.Name)
	if seeds < 1 {
		return nil, fmt.Errorf("--%s: %d: expected 1 or more", chaosSeedsFlag.Name, seeds)
	}
	return func(done int) bool { return done < seeds }, nil
}

func chaosPrograms(c *cli.Context) (cluster.Programs, error) {
	engines := devnet.Process
	if c.IsSet(chaosEnginesFlag.Name) {
		engines = devnet.EngineMode(c.String(chaosEnginesFlag.Name))
	} else if c.IsSet(rethFlag.Name) {
		engines = devnet.Reth
	}
	return findPrograms(c, engines)
}

// findPrograms looks up those of --programs, with a kind of execution client.
func findPrograms(c *cli.Context, engines devnet.EngineMode) (cluster.Programs, error) {
	dir, err := filepath.Abs(c.String(chaosProgramsFlag.Name)) // a bare name would be looked up in PATH
	if err != nil {
		return cluster.Programs{}, err
	}
	p := cluster.Programs{Node: filepath.Join(dir, "op-node"), Batcher: filepath.Join(dir, "op-batcher"), FaultyLeader: filepath.Join(dir, "faulty-leader"), Engines: engines}
	p.Engine = map[devnet.EngineMode]string{
		devnet.Process: filepath.Join(dir, "op-geth"), devnet.Stock: stockGeth, devnet.Reth: c.String(rethFlag.Name),
	}[p.Engines]
	if p.Engine == "" {
		return p, fmt.Errorf("--%s: %q: expected process, stock, or reth with --%s", chaosEnginesFlag.Name, p.Engines, rethFlag.Name)
	}
	for _, program := range []*string{&p.Node, &p.Engine, &p.Batcher} {
		found, err := exec.LookPath(*program)
		if err != nil {
			return p, fmt.Errorf("%s is not a program: `make chaos` builds all but op-reth", *program)
		}
		*program = found
	}
	return p, nil
}

type chaosRuns []*chaos.Result

func (runs chaosRuns) Print(w io.Writer) error {
	var total time.Duration
	for _, r := range runs {
		fmt.Fprintln(w, r.Verdict())
		total += r.Took
	}
	_, err := fmt.Fprintf(w, "runs: %d, in %v\n", len(runs), total.Round(time.Second))
	return err
}

func (runs chaosRuns) failed() error {
	var seeds []uint64
	for _, r := range runs {
		if len(r.Violations) > 0 {
			seeds = append(seeds, r.Schedule.Seed)
		}
	}
	if len(seeds) == 0 {
		return nil
	}
	return fmt.Errorf("seeds %v have violations: replay one with the same options and its --%s", seeds, chaosSeedFlag.Name)
}
