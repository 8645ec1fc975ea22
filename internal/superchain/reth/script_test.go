package reth

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScriptsKeepTheMempoolPrivate(t *testing.T) {
	const (
		local   = "--http.api=eth,net --http.addr=127.0.0.1 --ws.api='eth,net' --ws.addr=127.0.0.1"
		amended = "--http.api=admin,eth,net --http.addr=127.0.0.1 --ws.api=admin,eth,net --ws.addr=127.0.0.1"
		open    = "--http.api=eth --http.addr=0.0.0.0"
	)
	for flags, want := range map[string]string{
		local:                    amended + " " + privatePool,
		amended:                  amended + " " + privatePool,
		open:                     open + " " + privatePool,
		"--http.api=all":         "--http.api=all " + privatePool,
		open + " " + privatePool: open + " " + privatePool,
		"--http.api=eth --tx-propagation-policy none":    "--http.api=eth --tx-propagation-policy none",
		"--http.api=eth --rollup.disable-tx-pool-gossip": "--http.api=eth --rollup.disable-tx-pool-gossip",
	} {
		path := filepath.Join(t.TempDir(), "op-reth-901.sh")
		script := "# Try --tx-propagation-policy=all\nexec echo \\\n  " + strings.ReplaceAll(flags, " ", " \\\n  ") + " \\\n  \"$@\"\n"
		require.NoError(t, os.WriteFile(path, []byte(script), 0o644))
		command, err := Command(path)
		require.NoError(t, err)
		out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).Output()
		require.NoError(t, err)
		require.Equal(t, want+"\n", string(out))
	}
}
