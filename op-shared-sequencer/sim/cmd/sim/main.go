// Command sim runs the deterministic simulation of operators that agree with each other.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"runtime/pprof"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sim"
)

// options are the flags.
type options struct {
	batch   sim.Batch
	seed    int64 // run alone, if it is not negative
	verbose bool
	profile string
}

func main() {
	o := options{batch: sim.Batch{Out: os.Stdout}}
	flag.IntVar(&o.batch.Seeds, "seeds", 2000, "how many seeds are run, from -from on")
	flag.Int64Var(&o.batch.From, "from", 0, "the first seed")
	flag.Int64Var(&o.seed, "seed", -1, "run this seed only")
	flag.BoolVar(&o.verbose, "v", false, "with -seed: write what happens")
	flag.IntVar(&o.batch.Workers, "workers", runtime.GOMAXPROCS(0), "seeds that run at a time")
	flag.IntVar(&o.batch.Failures, "failures", 5, "stop after so many seeds have failed")
	flag.StringVar(&o.profile, "cpuprofile", "", "write a CPU profile to this file")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	if o.profile != "" {
		f, err := os.Create(o.profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	if o.seed < 0 {
		debug.SetGCPercent(400) // runs are short and make much garbage
		_, err := sim.RunAll(ctx, o.batch)
		return err
	}
	var out io.Writer
	if o.verbose {
		out = os.Stdout
	}
	r, err := sim.Run(o.seed, out)
	fmt.Printf("seed %d: hash %016x\n%s", o.seed, r.Hash, r.Counts)
	return err
}
