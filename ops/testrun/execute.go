package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

// patience ends a timed stage that hangs. It is longer than the timeout of Go's tests, which says where they hang.
// It also has room for the hundred packages of unit/plain, which run in turn beside devnets, builds and lint.
const patience = 60 * time.Minute

type result struct {
	stage     string
	err       error
	further   bool          // it was not required
	left      bool          // the limit or an interruption came before its end
	log       string        // path; empty if it did not run
	start     time.Duration // since the run began
	took, cpu time.Duration
	findings
}

// executeInTime stops a further stage at the deadline, unless that is zero. A stage that the deadline or an interruption cuts
// short counts as left, unless one of its tests has failed by then.
func executeInTime(ctx context.Context, s stage, dir string, deadline time.Time) result {
	if s.tier.further() && !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, deadline, errors.New("the run is out of time"))
		defer cancel()
	}
	r := execute(ctx, s, dir)
	cutShort := r.err != nil && ctx.Err() != nil
	if cutShort && len(r.failed) == 0 {
		return result{stage: s.name, left: true, log: r.log, took: r.took, cpu: r.cpu}
	}
	return r
}

// execute runs a stage, with its log below dir.
func execute(ctx context.Context, s stage, dir string) result {
	path := filepath.Join(dir, s.name+".log")
	if err := errors.Join(ctx.Err(), os.MkdirAll(filepath.Dir(path), 0o755)); err != nil {
		return result{stage: s.name, err: err}
	}
	log, err := os.Create(path)
	if err != nil {
		return result{stage: s.name, err: err}
	}
	defer log.Close()

	if s.lane == timed {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, pace.Of(patience), fmt.Errorf("stopped after %s", pace.Of(patience)))
		defer cancel()
	}
	out := newOutput(log)
	cmd := exec.CommandContext(ctx, "nice", "-n", strconv.Itoa(int(s.lane)), "bash", "-euo", "pipefail", "-c", s.command)
	cmd.Env = append(os.Environ(), collector(s.lane)...)
	cmd.Stdout = out
	cmd.Stderr = out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: s.lane != idle, Setsid: s.lane == idle}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute // for scripts to remove their containers

	began := time.Now()
	if err := cmd.Start(); err != nil {
		return result{stage: s.name, err: err}
	}
	if s.lane == idle {
		yieldToContainers(cmd.Process.Pid)
	}
	err = cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // what it has left running, if anything
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	err = errors.Join(err, out.flush())
	return result{
		stage: s.name, err: err, log: path, findings: out.findings,
		took: time.Since(began), cpu: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(),
	}
}

// yieldToContainers makes a session as nice as the idle lane. Linux shares the processors between sessions and cgroups
// first, and the niceness of a process counts only within its own. Where this fails, containers are slower.
func yieldToContainers(session int) {
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", session), []byte(strconv.Itoa(int(idle))), 0)
}
