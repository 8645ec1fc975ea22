// Package soak looks for leaks. Ever new visitors use one of two operators, and leave. Both operators' memory also grows
// with the blocks, until upstream's caches are full, so the other one is the control. op-e2e/README.md has the bounds.
package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

const (
	// VisitEvery is the least time between two visitors. A slow machine takes longer for the same number.
	VisitEvery = time.Second
	// atOnce is how many visitors may be there at a time.
	atOnce = 8
	// warmUp is how many come before the first measurement, so that what is made once exists by then.
	warmUp = 30
	// reportEvery is after how many visitors the growth so far is printed.
	reportEvery = 300
	// settleTime outlasts idle connections and the timeouts of calls.
	settleTime = 2 * time.Minute
)

// Config says what a run is made of.
type Config struct {
	Programs cluster.Programs
	Visitors int
	Seed     uint64
	// Logs is the directory in which the run makes one for logs and profiles. That stays if the run fails.
	Logs string
	Out  io.Writer
}

// Run returns an error if the run could not be made. What it has found is in the report.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	if err := os.MkdirAll(cfg.Logs, 0o755); err != nil {
		return nil, err
	}
	logs, err := os.MkdirTemp(cfg.Logs, "run-")
	if err != nil {
		return nil, err
	}
	data, err := os.MkdirTemp("", "soak-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(data)
	s := &set{Config: cfg, logs: logs, tally: newTally()}
	report, err := s.run(ctx, data)
	if err := errors.Join(err, s.close()); err != nil {
		return nil, fmt.Errorf("%w; the logs are in %s", err, logs)
	}
	if len(report.Violations) == 0 {
		return report, os.RemoveAll(logs)
	}
	report.Logs = logs
	return report, nil
}

func (s *set) run(ctx context.Context, data string) (*Report, error) {
	if err := s.start(ctx, data); err != nil {
		return nil, err
	}
	fmt.Fprintf(s.Out, "the set is up: %d visitors come, after %d to warm it up\n", s.Visitors, warmUp)
	if err := s.admit(ctx, warmUp); err != nil {
		return nil, err
	}
	before, err := s.measure(ctx, "before")
	if err != nil {
		return nil, err
	}
	for left := s.Visitors; left > 0; left -= reportEvery {
		if err := s.admit(ctx, min(left, reportEvery)); err != nil {
			return nil, err
		}
		now, err := s.measure(ctx, "after")
		if err != nil {
			return nil, err
		}
		fmt.Fprintln(s.Out, compare(before, now).summary())
	}
	report, err := s.settle(ctx, before)
	if err != nil {
		return nil, err
	}
	report.Violations = append(report.Violations, s.tally.neverServed()...)
	return report, nil
}

// admit lets some visitors come, and returns when they have left.
func (s *set) admit(ctx context.Context, count int) error {
	var present errgroup.Group
	present.SetLimit(atOnce)
	for range count {
		if !generator.Sleep(ctx, VisitEvery) {
			break
		}
		s.visitors++
		v := s.newVisitor(s.visitors)
		present.Go(func() error { return v.visit(ctx) })
	}
	return errors.Join(present.Wait(), context.Cause(ctx))
}

// settle gives the processes time to let go of the last visitors. A leak outlasts that.
func (s *set) settle(ctx context.Context, before *measurement) (*Report, error) {
	end := time.Now().Add(pace.Of(settleTime))
	for {
		after, err := s.measure(ctx, "after")
		if err != nil {
			return nil, err
		}
		report := compare(before, after)
		if len(report.Violations) == 0 || time.Now().After(end) {
			return report, nil
		}
		generator.Sleep(ctx, 10*time.Second)
	}
}
