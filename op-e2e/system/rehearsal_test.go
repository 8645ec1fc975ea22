package system

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// TestRehearsal runs make rehearsal, which fails unless each step's check passes and the false root loses.
//
// Stage: all
func TestRehearsal(t *testing.T) {
	for _, name := range []string{"devnet", "op-node", "op-geth", "op-shared-sequencer", "op-batcher", "stock-op-geth", "stock-op-node", "stock-op-proposer", "stock-op-challenger", "stock-op-dispute-mon"} {
		systemtest.Program(t, name) // under the lock that other tests take
	}
	log, err := os.Create(systemtest.LogFile(t))
	require.NoError(t, err)
	defer log.Close()
	ctx, cancel := context.WithTimeout(t.Context(), pace.Of(systemtest.Patience*19/10))
	defer cancel()
	work := filepath.Join(systemtest.Dir(t), "rehearsal")
	var out strings.Builder
	script := exec.CommandContext(ctx, filepath.Join(systemtest.Root(t), "ops", "scripts", "rehearsal.sh"))
	// Its ports are then above those of devnets, and below those of package freeport.
	script.Env = append(os.Environ(), "WORK="+work, "PORT_OFFSET=6000", fmt.Sprint("BLOCK_TIME=", pace.Seconds(4)), "PAUSE=1")
	script.Stdin = strings.NewReader(strings.Repeat("\n", 1000))
	script.Stdout = io.MultiWriter(log, &out)
	script.Stderr = script.Stdout
	script.Cancel = func() error { return script.Process.Signal(syscall.SIGTERM) }
	script.WaitDelay = time.Minute
	err = script.Run()
	require.NoError(t, err, "in %s: %s", work, out.String()[max(0, out.Len()-3000):])
	require.Contains(t, out.String(), `status="disagree_challenger_wins"} 1`)
	t.Log(regexp.MustCompile(`The chains paused for \d+ seconds`).FindString(out.String()))
	require.NoError(t, os.RemoveAll(work))
}
