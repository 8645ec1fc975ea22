package compose

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A docker that has kept the endpoint of a container which is gone, on the second network.
const staleEndpoint = `#!/bin/sh
echo "$*" >> "$0.calls"
case "$*" in
"network ls "*) echo one two ;;
"network inspect "*) echo op3-node ;;
"network disconnect --force two op3-node") touch "$0.free" ;;
"network rm two") [ -e "$0.free" ] || { echo "network two has active endpoints" >&2; exit 1; } ;;
esac
`

func TestStaleEndpoint(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "docker")
	require.NoError(t, os.WriteFile(program, []byte(staleEndpoint), 0o755))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	d := &docker{dir: dir, project: "p"}
	require.NoError(t, d.remove(t.Context()))
	calls := readFile(t, program+".calls")
	require.Contains(t, calls, "network rm one\n")
	require.Regexp(t, `(?s)network rm two\n.*disconnect --force two op3-node\n.*network rm two\n`, calls)
}
