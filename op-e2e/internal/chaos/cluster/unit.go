package cluster

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
)

const (
	restartDelay = 2 * time.Second  // as in the package's systemd units
	stopTime     = 30 * time.Second // after which a process that was asked to stop is killed
)

// Exit is the end of a process that no fault has signalled.
type Exit struct {
	At      time.Time
	Process string
	Panic   string // its first line; empty if the process did not panic
}

// unit keeps a program running, as systemd does. It is safe for concurrent use.
type unit struct {
	name    string
	program string
	command *network.Command
	log     *os.File
	exited  func(Exit)

	mu    sync.Mutex
	child *devnet.Child // nil between two starts
	held  bool          // by a fault
	extra []string      // arguments, of a fault
}

// run starts the program again and again, until ctx ends.
func (u *unit) run(ctx context.Context) {
	defer u.log.Close()
	for ctx.Err() == nil {
		var panicked string
		child, err := u.start(ctx, func(line string) {
			fmt.Fprintln(u.log, line)
			if panicked == "" && (strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")) {
				panicked = line
			}
		})
		if err != nil {
			fmt.Fprintln(u.log, "chaos:", err)
		}
		if child == nil {
			generator.Sleep(ctx, 100*time.Millisecond)
			continue
		}
		select {
		case <-child.Done():
		case <-ctx.Done():
			child.Kill()
			return
		}
		if expected := u.ended(); !expected && ctx.Err() == nil || panicked != "" {
			u.exited(Exit{At: time.Now(), Process: u.name, Panic: panicked})
			generator.Sleep(ctx, restartDelay)
		}
	}
}

// start returns no child while the unit is held.
func (u *unit) start(ctx context.Context, onLine func(string)) (_ *devnet.Child, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.held {
		return nil, nil
	}
	fmt.Fprintln(u.log, "chaos: starts at", time.Now().Format(time.TimeOnly))
	u.child, err = devnet.StartCommand(u.name, u.command.Cmd(ctx, u.program, u.extra...), onLine)
	return u.child, err
}

func (u *unit) ended() (expected bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.child = nil
	return u.held
}

func (u *unit) process() *devnet.Child {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.child
}

func (u *unit) pid() int {
	if child := u.process(); child != nil {
		return child.PID()
	}
	return 0
}

func (u *unit) hold(held bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.held = held
}

// signal reaches the process if it runs.
func (u *unit) signal(sig syscall.Signal) {
	if child := u.process(); child != nil {
		_ = child.Signal(sig) // it may just have ended
	}
}

// restartWith kills the process. Its next starts have further arguments.
func (u *unit) restartWith(extra []string) {
	u.mu.Lock()
	u.extra = extra
	u.mu.Unlock()
	u.signal(syscall.SIGKILL)
}

// down ends the process, and keeps it away until ctx ends.
func (u *unit) down(ctx context.Context, sig syscall.Signal) {
	u.hold(true)
	defer u.hold(false)
	if child := u.process(); child != nil {
		_ = child.Signal(sig)
		select {
		case <-child.Done():
		case <-time.After(stopTime):
			child.Kill()
		}
	}
	<-ctx.Done()
}

// freeze stops the process for a share of each second, until ctx ends.
func (u *unit) freeze(ctx context.Context, frozen time.Duration) {
	defer u.signal(syscall.SIGCONT)
	for ctx.Err() == nil {
		u.signal(syscall.SIGSTOP)
		if generator.Sleep(ctx, frozen) && frozen < time.Second {
			u.signal(syscall.SIGCONT)
			generator.Sleep(ctx, time.Second-frozen)
		}
	}
}
