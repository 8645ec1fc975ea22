package commands

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/hung"
)

func TestRunStopsAllWhenOneEnds(t *testing.T) {
	dir := t.TempDir()
	run(t, "run", "--dir", dir).fails(t, ExitFailed, "run init first")
	initIn(t, dir).ok(t)
	edit(t, dir, "op-geth-10.env", "\n", "\r\n")
	bin := t.TempDir()
	for name, script := range map[string]string{
		"op-geth": `trap 'echo "stopped $GETH_HTTP_PORT" >>"$EVENTS"; exit' TERM; echo up >>"$EVENTS"; while sleep 0.05; do :; done`,
		"op-node": `until [ "$(grep -c up "$EVENTS")" = 2 ]; do sleep 0.05; done; echo "port $OP_SUPERNODE_RPC_PORT is taken"; exit 1`,
	} {
		require.NoError(t, os.Chmod(save(t, bin, name, "#!/bin/sh\n"+script), 0o700))
	}
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	t.Setenv("EVENTS", save(t, bin, "events", ""))
	run(t, "run", "--dir", dir).fails(t, ExitFailed, "node.log is: port 7545 is taken")
	require.Equal(t, "up\nup\nstopped 9546\nstopped 9545\n", content(t, bin, "events"))
}

// Nobody reads the pipe, so a line that waited for its reader would hang the test.
func TestRunNeedsNoReader(t *testing.T) {
	dir, bin := t.TempDir(), t.TempDir()
	initIn(t, dir).ok(t)
	require.NoError(t, os.Chmod(save(t, bin, "op-geth", "#!/bin/sh\nexec sleep 600"), 0o700))
	require.NoError(t, os.Chmod(save(t, bin, "op-node", "#!/bin/sh\nexit 1"), 0o700))
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	pipe := hung.Pipe(t)
	require.Equal(t, ExitFailed, Run(t.Context(), []string{"op-shared-sequencer", "run", "--dir", dir}, Env{Out: pipe, Err: pipe, Getenv: os.Getenv}))
}
