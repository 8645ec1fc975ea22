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
// It also has room for the hundred packages of unit/plain, which run in turn beside devnets.
const patience = 45 * time.Minute

type result struct {
	stage     string
	err       error
	left      bool   // it was too late to start it, or to finish it
	log       string // path; empty if it did not run
	took, cpu time.Duration
	findings
}

// errOutOfTime ends the context of a run that has reached its limit.
var errOutOfTime = errors.New("the run is out of time")

// executeInTime counts a stage that the run's limit cuts short as left, unless one of its tests has failed by then.
func executeInTime(ctx context.Context, s stage, dir string) result {
	r := execute(ctx, s, dir)
	cutShort := r.err != nil && errors.Is(context.Cause(ctx), errOutOfTime)
	if cutShort && len(r.failed) == 0 {
		return result{stage: s.name, left: true}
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
