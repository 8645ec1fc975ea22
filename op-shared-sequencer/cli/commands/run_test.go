package commands

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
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
