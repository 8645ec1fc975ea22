package kubernetes

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

func write(t *testing.T, dir, name, text string) string {
	path := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(dir, 0o700))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func read(t *testing.T, path ...string) string {
	data, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(data)
}

func output(cmd *exec.Cmd) (string, error) {
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s%s", filepath.Base(cmd.Path), err, out, &problems)
	}
	return string(out), err
}

func must(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := output(cmd)
	require.NoError(t, err)
	return out
}

func logOf(t *testing.T, name string) string {
	return filepath.Join(systemtest.Dir(t), t.Name()+"-"+name+".log")
}

// background runs a program until it is stopped by a signal. It fails the test if it ends before.
func background(t *testing.T, name string, cmd *exec.Cmd, signal os.Signal) (stop func()) {
	log, err := os.Create(logOf(t, name))
	require.NoError(t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(t, cmd.Start())
	stopping := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		err := cmd.Wait()
		select {
		case <-stopping:
		default:
			t.Errorf("%s has ended (%v): see %s", name, err, log.Name())
		}
	})
	stop = sync.OnceFunc(func() {
		close(stopping)
		cmd.Process.Signal(signal)
		running.Wait()
	})
	t.Cleanup(stop)
	return stop
}

// await asks until the answer has a text.
func await(t *testing.T, text string, ask func() string) {
	t.Helper()
	for end := time.Now().Add(systemtest.Patience / 2); ; time.Sleep(500 * time.Millisecond) {
		answer := ask()
		if strings.Contains(answer, text) {
			return
		}
		require.True(t, time.Now().Before(end) && !t.Failed(), "waiting for %q in %q", text, answer)
	}
}

func awaitPort(t *testing.T, port any) {
	t.Helper()
	await(t, "it is open", func() string {
		c, err := net.Dial("tcp", loopback(port))
		if err != nil {
			return err.Error()
		}
		c.Close()
		return "it is open"
	})
}

func loopback(port any) string { return fmt.Sprint("127.0.0.1:", port) }

// freePort returns the first of two in a row, one for each chain.
func freePort(t *testing.T) int {
	port, err := freeport.ReserveTwo()
	require.NoError(t, err)
	return port
}
