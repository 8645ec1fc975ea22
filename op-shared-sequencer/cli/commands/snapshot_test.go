package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Mistakes in the arguments leave no files. Package snapshot tests the content.
func TestSnapshotMistakes(t *testing.T) {
	dir := t.TempDir()
	there := filepath.Join(dir, "there")
	require.NoError(t, os.WriteFile(there, []byte("no snapshot"), 0o600))
	for args, want := range map[string]string{
		"":                                   "no command",
		"sideways":                           `"sideways" is not a command`,
		"create":                             "--data-dir: missing",
		"create --data-dir a":                "--out: missing",
		"create now":                         `"now" is not a flag`,
		"create --bad":                       "flag provided but not defined",
		"create --data-dir a --out " + there: "exists",
		"create --data-dir a --out " + dir + "/x": "not the data directory",
		"restore":        "--in: missing",
		"restore --in a": "--data-dir: missing",
		"restore --data-dir a --in " + dir + "/y":          "--in: open",
		"restore --data-dir " + dir + " --in " + there:     "not a new operator's",
		"restore --data-dir " + dir + "/new --in " + there: "bad snapshot",
		"fetch --dir " + dir:                               "or --data-dir, --operators and --peers",
		"fetch --trust 0x12":                               "--trust: hex string has length 2",
		"fetch --data-dir a --operators b --peers c":       "expected <node ID>@<host>:<port>",
		"fetch --data-dir a --operators b --peers ,":       "--peers names no peers",
		"restore --max-bytes x":                            "invalid value",
	} {
		t.Run(args, func(t *testing.T) {
			r := run(t, append([]string{"snapshot"}, strings.Fields(args)...)...)
			require.NotZero(t, r.code)
			require.Contains(t, r.err, want)
		})
	}
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	require.Equal(t, []string{"new", "there"}, names, "no part of a snapshot is left")
}

func TestFetchReadsSettings(t *testing.T) {
	dir := t.TempDir()
	env := "OP_SUPERNODE_DATA_DIR=/node\r\nOP_NODE_SHARED_SEQUENCER_OPERATORS=/set\r\nOP_NODE_SHARED_SEQUENCER_CONSENSUS_PEERS_FILE='/peers'\r\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "op-node.env"), []byte(env), 0o600))
	for given, want := range map[fetcher]fetcher{
		{}:                             {dataDir: "/node/shared-sequencer", operators: "/set", peersFile: "/peers"},
		{dataDir: "other", peers: "p"}: {dataDir: "other", operators: "/set", peers: "p"},
	} {
		require.NoError(t, given.complete(dir))
		require.Equal(t, want, given)
	}
}
