// Package supervise runs programs that start and stop together.
package supervise

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// stopTime is how long a program has between SIGTERM and SIGKILL. op-geth writes its newest states then.
const stopTime = 3 * time.Minute

// Program is configured by its environment, or by a command.
type Program struct {
	Name    string            // beside this executable, whose version it then has, or in PATH
	Command []string          // replaces itself by the program; empty: Name is run
	Env     map[string]string // added to that of this process
	Prepare []string          // arguments of a run that has to succeed first
	Log     string            // file to which its output is appended
}

// Run starts the programs in order. When the context or one of them ends, it stops them in reverse order.
func Run(ctx context.Context, programs []Program, out io.Writer) error {
	ended := make(chan error, len(programs))
	for _, p := range programs {
		if err := p.prepare(ctx); err != nil {
			return err
		}
		own, stop := context.WithCancel(context.WithoutCancel(ctx))
		cmd, err := p.start(own)
		if err != nil {
			stop()
			return err
		}
		fmt.Fprintf(out, "%s runs as process %d, and logs to %s\n", p.Name, cmd.Process.Pid, p.Log)
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = cmd.Wait() // failure has the exit status
			ended <- p.failure(cmd)
		}()
		defer func() {
			stop()
			<-done
		}()
	}
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
}

func (p Program) prepare(ctx context.Context) error {
	if len(p.Prepare) == 0 {
		return nil
	}
	cmd, err := p.start(ctx, p.Prepare...)
	if err == nil && cmd.Wait() != nil {
		return p.failure(cmd)
	}
	return err
}

func (p Program) start(ctx context.Context, args ...string) (*exec.Cmd, error) {
	log, err := os.OpenFile(p.Log, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("log of %s: %w", p.Name, err)
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, p.path(), args...)
	if len(p.Command) > 0 {
		cmd = exec.CommandContext(ctx, p.Command[0], slices.Concat(p.Command[1:], args)...)
	}
	cmd.Env = os.Environ()
	for name, value := range p.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = childAttributes()
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = stopTime
	return cmd, cmd.Start()
}

func (p Program) path() string {
	if self, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), p.Name)); err == nil {
			return path
		}
	}
	return p.Name
}

func (p Program) failure(cmd *exec.Cmd) error {
	return fmt.Errorf("%s has ended (%s); the last line of %s is: %s", p.Name, cmd.ProcessState, p.Log, lastLine(p.Log))
}

func lastLine(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return err.Error()
	}
	defer f.Close()
	_, _ = f.Seek(-4096, io.SeekEnd) // a shorter file is read whole
	tail, _ := io.ReadAll(f)
	text := strings.TrimSpace(string(tail))
	return text[strings.LastIndexByte(text, '\n')+1:]
}
