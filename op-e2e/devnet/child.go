package devnet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"github.com/ethereum-optimism/optimism/op-service/logpipe"
)

// Child is a child process. It dies with this one, whatever kills this one.
type Child struct {
	name string
	cmd  *exec.Cmd
	done chan struct{} // closed when the process has ended and its output is read
	err  error         // how it ended; valid once done is closed
}

// StartChild runs a program. Each line it writes to stderr or stdout goes to onLine,
// one after the other.
func StartChild(name, bin string, args []string, onLine func(string)) (*Child, error) {
	return StartCommand(name, exec.Command(bin, args...), onLine)
}

// StartCommand is StartChild for a program that needs more than arguments.
func StartCommand(name string, cmd *exec.Cmd, onLine func(string)) (*Child, error) {
	p := &Child{name: name, cmd: cmd, done: make(chan struct{})}
	output := logpipe.NewLineBuffer(func(line []byte) { onLine(string(line)) })
	p.cmd.Stdout, p.cmd.Stderr = output, output
	p.cmd.SysProcAttr = &syscall.SysProcAttr{
		Pdeathsig: syscall.SIGKILL,
		Setpgid:   true, // an interrupt from the terminal is for us: children stop in their order
	}
	started := make(chan error, 1)
	go func() {
		defer close(p.done)
		// The kernel sends the death signal when the thread that made the child ends:
		// keep that thread as long as the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		if err := p.cmd.Start(); err != nil {
			started <- fmt.Errorf("start %s: %w", name, err)
			return
		}
		started <- nil
		p.err = p.cmd.Wait()
		_ = output.Close() // a last line without its end
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// PID is the process's id.
func (p *Child) PID() int { return p.cmd.Process.Pid }

// Done is closed when the process has ended.
func (p *Child) Done() <-chan struct{} { return p.done }

// Signal sends the process a signal.
func (p *Child) Signal(sig syscall.Signal) error {
	if err := p.cmd.Process.Signal(sig); err != nil {
		return fmt.Errorf("signal %s to %s: %w", sig, p.name, err)
	}
	return nil
}

// Stop interrupts the process and waits for its end; when ctx ends first, it kills it.
func (p *Child) Stop(ctx context.Context) error {
	if err := p.cmd.Process.Signal(os.Interrupt); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", p.name, err)
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		p.Kill()
		return fmt.Errorf("stop %s: it did not stop in time and was killed", p.name)
	}
	if exit, ok := errors.AsType[*exec.ExitError](p.err); ok {
		if st, ok := exit.Sys().(syscall.WaitStatus); ok && st.Signaled() {
			return nil // by our signal, before it could handle it
		}
	}
	if p.err != nil {
		return fmt.Errorf("stop %s: %w", p.name, p.err)
	}
	return nil
}

// Kill ends the process at once (SIGKILL) and waits for its end.
func (p *Child) Kill() {
	_ = p.cmd.Process.Kill()
	<-p.done
}
