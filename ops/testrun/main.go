// Command testrun runs the stages of `make test` side by side, and reports their times, what was skipped and what failed.
//
//	testrun [-more | -all] [-strict] [-jobs N] [-list] [-reth PATH] [STAGE…]
//	testrun -rest COMMIT [-start-before TIME] [-end-before TIME] [-strict]
//
// A name selects a stage (system/TestKill) or a group (system), and the stages that it needs.
// It runs in the repository's root, and writes each stage's output to build/test.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
		os.Exit(1)
	}
}

func run() error {
	strict := flag.Bool("strict", false, "fail if something is skipped that this machine could run")
	jobs := flag.Int("jobs", min(runtime.GOMAXPROCS(0), 8), "how many devnets run at a time")
	list := flag.Bool("list", false, "print the stages with their commands, and run nothing")
	reth := flag.String("reth", "", "`path` of an op-reth: run the tests of unpatched clients on it")
	further := flag.Bool("more", false, "run lint, the race detector and the other devnets instead")
	everything := flag.Bool("all", false, "also run the stages that need more tools or time")
	commit := flag.String("rest", "", "run only what -all adds, in an order that turns with this `commit`")
	startBefore := flag.Int64("start-before", 0, "start no stage after this Unix `time`, and list those that are left")
	endBefore := flag.Int64("end-before", 0, "stop the stages that still run at this Unix `time`, and list them as left")
	flag.Parse()
	if _, err := pace.Parse(os.Getenv(pace.Variable)); err != nil {
		return err
	}
	if *jobs < 1 {
		return fmt.Errorf("-jobs %d: expected 1 or more", *jobs)
	}
	tests, err := findTests(os.DirFS("."))
	if err != nil {
		return err
	}
	all, names := stages(tests), flag.Args()
	if *reth != "" {
		if err := exportReth(*reth); err != nil {
			return fmt.Errorf("-reth: %w: expected the path of an op-reth that you have installed", err)
		}
		if len(names) == 0 {
			names = rethStages(tests)
		}
	}
	var chosen []stage
	want := expectation{strict: *strict}
	switch {
	case len(names) > 0:
		if chosen, err = choose(all, names); err != nil {
			return err
		}
	case *commit != "":
		chosen, want.tests = rest(all, *commit), testsOfTier(tests, extra)
	case *everything:
		chosen, want.tests, want.long = ofTiers(all, short, more, extra), tests, true
	case *further:
		chosen, want.tests = inOrder(all, ofTiers(all, more)), testsOfTier(tests, more)
	default:
		chosen, want.tests = ofTiers(all, short), testsOfTier(tests, short)
	}
	if *list {
		for _, s := range chosen {
			fmt.Printf("%-*s %s\n", nameWidth, s.name, s.command)
		}
		return nil
	}

	defer tempInMemory()()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	began := time.Now()
	if err := os.Setenv("TEST_RUN", began.Format(time.RFC3339Nano)); err != nil { // for programs.sh
		return err
	}
	inTime := ctx
	if *endBefore != 0 {
		var cancel context.CancelFunc
		inTime, cancel = context.WithDeadlineCause(ctx, time.Unix(*endBefore, 0), errOutOfTime)
		defer cancel()
	}
	fmt.Printf(row, "at", "stage", "took", "CPU", "")
	results := schedule(chosen, *jobs,
		func() bool { return *startBefore != 0 && time.Now().Unix() > *startBefore },
		func(s stage) result { return executeInTime(inTime, s, "build/test") },
		func(r result) { r.print(os.Stdout, time.Since(began)) },
	)
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return summarize(os.Stdout, results, want)
}

// exportReth gives tests the absolute path, as each runs in its own directory.
func exportReth(path string) error {
	path, err := exec.LookPath(path)
	if err != nil {
		return err
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	return os.Setenv("RETH", path)
}
