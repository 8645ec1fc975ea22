package devnet

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

func TestChild(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), pace.Hung())
	defer cancel()

	_, err := StartChild("nothing", "/does/not/exist", nil, nil)
	require.ErrorContains(t, err, "start nothing")

	lines := make(chan string, 8)
	p, err := StartChild("sh", "/bin/sh", []string{"-c", "trap 'echo stopping; exit 0' INT; echo ready; while :; do sleep 0.05; done"}, func(s string) { lines <- s })
	require.NoError(t, err)
	require.Equal(t, "ready", <-lines)
	require.NoError(t, p.Stop(ctx))
	require.Equal(t, "stopping", <-lines)

	p, err = StartChild("sh", "/bin/sh", []string{"-c", "trap '' INT; echo ready; while :; do sleep 0.05; done"}, func(s string) { lines <- s })
	require.NoError(t, err)
	require.Equal(t, "ready", <-lines)
	ended, end := context.WithCancel(ctx)
	end()
	require.ErrorContains(t, p.Stop(ended), "killed")
}

// A line may be of any length: those after it still come.
func TestChildLongLine(t *testing.T) {
	t.Parallel()
	const long = 3 << 20
	lines := make(chan string, 8)
	p, err := StartChild("sh", "/bin/sh", []string{"-c", fmt.Sprintf("head -c %d /dev/zero | tr '\\0' x; echo; echo next; printf last", long)}, func(s string) { lines <- s })
	require.NoError(t, err)
	<-p.Done()
	require.Equal(t, strings.Repeat("x", long), <-lines)
	require.Equal(t, "next", <-lines)
	require.Equal(t, "last", <-lines, "without its end")
	require.Empty(t, lines)
}

// A child does not outlive a parent that is killed.
func TestChildDiesWithParent(t *testing.T) {
	const env = "DEVNET_TEST_PARENT"
	if os.Getenv(env) != "" {
		p, err := StartChild("sleep", "/bin/sleep", []string{"600"}, func(string) {})
		require.NoError(t, err)
		_, _ = os.Stdout.WriteString("child " + strconv.Itoa(p.PID()) + "\n")
		select {}
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), pace.Hung())
	defer cancel()
	self, err := os.Executable()
	require.NoError(t, err)
	var child atomic.Int64
	parent := &exec.Cmd{Path: self, Args: []string{self, "-test.run=^TestChildDiesWithParent$"}, Env: append(os.Environ(), env+"=1")}
	out, err := parent.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, parent.Start())
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if pid, ok := strings.CutPrefix(lines.Text(), "child "); ok {
				n, _ := strconv.Atoi(pid)
				child.Store(int64(n))
			}
		}
	}()
	require.NoError(t, WaitFor(ctx, "the child", func(context.Context) (bool, error) { return child.Load() != 0, nil }))
	require.NoError(t, parent.Process.Kill())
	_ = parent.Wait()
	require.NoError(t, WaitFor(ctx, "the child's end", func(context.Context) (bool, error) {
		// A process that has ended and nobody has waited for is still there as a zombie.
		stat, err := os.ReadFile("/proc/" + strconv.FormatInt(child.Load(), 10) + "/stat")
		if errors.Is(err, os.ErrNotExist) {
			return true, nil
		}
		return containsState(string(stat), 'Z'), err
	}))
}

func containsState(stat string, state byte) bool {
	for i := len(stat) - 1; i > 1; i-- {
		if stat[i] == ')' { // the command's name ends here
			return i+2 < len(stat) && stat[i+2] == state
		}
	}
	return false
}
