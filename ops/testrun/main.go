// Command testrun runs the stages of `make test` side by side, and reports their times, what was skipped and what failed.
//
//	testrun [-more | -required | -all] [-strict] [-jobs N] [-list] [-reth PATH] [STAGE…]
//	testrun (-ci | -rest COMMIT) [-base COMMIT] [-start-before TIME] [-at-least DURATION] [-end-before TIME] [-strict]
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
	"slices"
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
	second := flag.Bool("more", false, "run lint, the race detector and the other devnets instead")
	everything := flag.Bool("all", false, "also run the stages that need more tools or time")
	required := flag.Bool("required", false, "run the stages of make test and of -more together: all that CI requires")
	ci := flag.Bool("ci", false, "like -all, with the further stages ordered by the changed paths, and then in rotation")
	commit := flag.String("rest", "", "run only the further stages, ordered as by -ci, with the rotation of this `commit`")
	base := flag.String("base", os.Getenv("BASE"), "count the paths that changed since this `commit` (default: BASE, the upstream branch, or six hours of commits)")
	startBefore := flag.Int64("start-before", 0, "start no further stage after this Unix `time`, and list those that are left")
	atLeast := flag.Duration("at-least", 0, "but give the further stages this long to start, however late their turn comes")
	endBefore := flag.Int64("end-before", 0, "stop the further stages that still run at this Unix `time`, and list them as left")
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
		goals := goalsByChanges(os.Stderr, ".", all, *base, *commit)
		chosen, want.tests = withNeeds(all, goals), testsOfTier(tests, extra)
	case *ci:
		chosen = afterRequired(all, goalsByChanges(os.Stderr, ".", all, *base, "HEAD"))
		want.tests, want.long = tests, true
	case *everything:
		chosen, want.tests, want.long = ofTiers(all, short, more, extra), tests, true
	case *required:
		chosen, want.tests = ofTiers(all, short, more), slices.Concat(testsOfTier(tests, short), testsOfTier(tests, more))
	case *second:
		chosen, want.tests = inOrder(all, ofTiers(all, more)), testsOfTier(tests, more)
	default:
		chosen, want.tests = ofTiers(all, short), testsOfTier(tests, short)
	}
	chosen = withoutRepeats(chosen)
	if *list {
		for _, s := range chosen {
			fmt.Printf("%-*s %s\n", nameWidth, s.name, s.command)
		}
		return nil
	}

	defer tempInMemory()()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := os.Setenv("TEST_RUN", time.Now().Format(time.RFC3339Nano)); err != nil { // for programs.sh
		return err
	}
	printHead(os.Stdout)
	results := schedule(chosen, *jobs, limit{startBefore: unixTime(*startBefore), atLeast: *atLeast},
		func(s stage) result { return executeInTime(ctx, s, "build/test", unixTime(*endBefore)) },
		func(r result) { r.print(os.Stdout) },
	)
	printTable(os.Stdout, results)
	err = summarize(os.Stdout, results, want)
	if ctx.Err() != nil {
		return errors.Join(errors.New("interrupted"), err)
	}
	return err
}

// unixTime returns the zero time for a flag that is not set.
func unixTime(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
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
