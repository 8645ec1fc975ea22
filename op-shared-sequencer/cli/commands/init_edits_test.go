package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func save(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func edit(t *testing.T, dir, name, old, with string) {
	t.Helper()
	require.Contains(t, content(t, dir, name), old)
	save(t, dir, name, strings.ReplaceAll(content(t, dir, name), old, with))
}

func keyOf(digits string) string { return strings.Repeat(digits, 32) }

// gossipKeys makes a directory for --from.
func gossipKeys(t *testing.T, digits string) string {
	dir := t.TempDir()
	for _, chain := range []string{"10", "130", "480"} {
		save(t, dir, "p2p-"+chain+".key", keyOf(digits))
	}
	return dir
}

func TestInitKeepsEdits(t *testing.T) {
	dir := t.TempDir()
	initIn(t, dir).ok(t)
	edit(t, dir, "op-node.env", "OP_SUPERNODE_RPC_ENABLE_ADMIN=true\n", "# no admin here\nOP_SUPERNODE_LOG_LEVEL=debug\n")
	edit(t, dir, "op-node.env", "POLL_INTERVAL=3s", "POLL_INTERVAL=1s")
	edit(t, dir, "op-geth-10.env", "GETH_NAT=none\n", "GETH_NAT=none\nGETH_CACHE=64\n")
	edit(t, dir, "op-geth-10.env", "\n", "\r\n")
	require.NotContains(t, initIn(t, dir).ok(t), "wrote", "edits are not in the way")

	for range 2 {
		run(t, "init", "--dir", dir, "--force", "--port-offset=100").ok(t)
		env := accepted(t, dir)
		require.Equal(t, "7645", env["OP_SUPERNODE_RPC_PORT"])
		require.NotContains(t, env, "OP_SUPERNODE_RPC_ENABLE_ADMIN")
		require.Contains(t, content(t, dir, "op-node.env"), "# no admin here\nOP_SUPERNODE_LOG_LEVEL=debug\n")
		require.Regexp(t, `(?s)HTTP_PORT=9645\r\n.*GETH_CACHE=64\r\n`, content(t, dir, "op-geth-10.env"))
	}

	require.Contains(t, initIn(t, dir, "--force", "--l1-block-time=2").ok(t), "keeps your OP_SUPERNODE_L1_HTTP_POLL_INTERVAL,")
	require.Contains(t, content(t, dir, "op-node.env"), "POLL_INTERVAL=1s")
	require.Contains(t, content(t, dir, "op-node.env.new"), "POLL_INTERVAL=500ms")
	require.NotContains(t, content(t, dir, "op-node.env"), "METRICS_PORT", "a complete command line recalls nothing")

	edit(t, dir, "op-node.env", "=1s", "=soon")
	initIn(t, dir, "--force").fails(t, ExitFailed, `invalid value "soon"`)
	edit(t, dir, "op-node.env", "# no", "no")
	initIn(t, dir, "--force").fails(t, ExitFailed, "op-node.env, line")
}

func TestInitKeepsRotatedKeys(t *testing.T) {
	dir := t.TempDir()
	from := gossipKeys(t, "11")
	save(t, from, "relayer.key", keyOf("11"))
	initIn(t, dir, "--from", from).ok(t)
	save(t, dir, "genesis/p2p-10.key", keyOf("22"))
	save(t, dir, "genesis/p2p-130.key2", keyOf("33"))
	edit(t, dir, "op-node.env", "p2p-130.key", "p2p-130.key2")
	relayer := filepath.Join(dir, "genesis/relayer.key")
	require.NoError(t, os.Remove(relayer))
	require.NoError(t, os.Symlink(write(t, keyOf("44")), relayer))

	run(t, "init", "--dir", dir, "--force").ok(t)
	require.Contains(t, initIn(t, dir, "--from", from, "--force", "--chains=480").ok(t), "p2p-10.key stays")
	require.Equal(t, keyOf("22"), content(t, dir, "genesis/p2p-10.key"))
	require.Equal(t, keyOf("44"), content(t, "", relayer))
	_, err := os.Readlink(relayer)
	require.NoError(t, err)
	require.Regexp(t, `p2p-130.key2,480=.*p2p-480.key$`, accepted(t, dir)["OP_NODE_SHARED_SEQUENCER_GOSSIP_KEY_FILE"])

	initIn(t, dir, "--from", gossipKeys(t, "55"), "--force", "--chains=480").ok(t)
	require.Equal(t, keyOf("55"), content(t, dir, "genesis/p2p-480.key"), "a key can be rotated by --from too")
	require.Equal(t, keyOf("22"), content(t, dir, "genesis/p2p-10.key"))
}

func TestInitTakesAChainsNewerFile(t *testing.T) {
	const set = `{"dependencies":{"10":{},"130":{}}}`
	dir := t.TempDir()
	from := t.TempDir()
	save(t, from, "depset.json", set)
	initIn(t, dir, "--from", from).ok(t)
	require.NoError(t, os.Chtimes(save(t, dir, "genesis/depset.json", set+" "), time.Time{}, time.Unix(1, 0)))
	initIn(t, dir, "--from", from, "--force").ok(t)
	require.Equal(t, set+" ", content(t, dir, "genesis/depset.json")) //nolint:testifylint // byte for byte
	require.NoError(t, os.Chtimes(save(t, from, "depset.json", set+"\n"), time.Time{}, time.Now().Add(time.Hour)))
	initIn(t, dir, "--from", from, "--force").ok(t)
	require.Equal(t, set+"\n", content(t, dir, "genesis/depset.json")) //nolint:testifylint // byte for byte
}

// The release kept no record of what it wrote. Its operator has edited the settings, and rotated all keys.
func TestInitOverTheRelease(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"op-node.env", "op-geth-10.env", "op-geth-10.toml"} {
		save(t, dir, name, strings.ReplaceAll(content(t, "", released(name)), "@DIR@", dir))
	}
	shadow := strings.Repeat("a", 40) + "@shadow.example:26656"
	edit(t, dir, "op-node.env", "PEERS=", "PEERS="+shadow+",")
	edit(t, dir, "op-node.env", "=7545", "=7000")
	edit(t, dir, "op-node.env", "data/node", "data/node2")
	edit(t, dir, "op-geth-10.env", "=30303", "=30305\nGETH_HTTP_ADDR=10.0.0.5")
	edit(t, dir, "op-geth-10.toml", "[Node.P2P]", "[Eth]\nRPCGasCap = 1\n[Node.P2P]")
	save(t, dir, "genesis/p2p-10.key", keyOf("22"))
	save(t, dir, "operator.password", "unused")
	keys := fields(t, run(t, "keys", "make", "--plain", "--data-dir", filepath.Join(dir, "data/node2/shared-sequencer")).ok(t))

	out := initIn(t, dir, "--from", gossipKeys(t, "11"), "--force", "--chains=480", "--listen=geth-auth=4100", "--host=carol.example",
		"--operators", released("operators.json"), released("alice.json"), released("bob.json")).ok(t)
	for name, want := range map[string][]string{
		"op-node.env":        {"CHAINS=10,130,480", "ETH_RPC=\"http://127.0.0.1:1", "RPC_PORT=7000", "10_L2_ENGINE_RPC=http://127.0.0.1:4100", "p2p-480.key", "PEERS=" + shadow + "\n"},
		"op-geth-10.env":     {"GETH_PORT=30305", "AUTHRPC_PORT=4100", "MAXPEERS=9", "HTTP_ADDR=10.0.0.5", "HTTP_WS=true"},
		"op-geth-10.toml":    {"RPCGasCap = 1", "alice.example"},
		"card.json":          {keys["consensus key"], "carol.example:30305"},
		"genesis/p2p-10.key": {keyOf("22")},
	} {
		for _, part := range want {
			require.Contains(t, content(t, dir, name), part)
		}
	}
	require.Contains(t, out, "also admits "+shadow)
	require.NoDirExists(t, filepath.Join(dir, "data/node/shared-sequencer"), "no keys are made in the old place")

	edit(t, dir, "peers", "runs.\n", "runs.\n"+strings.Repeat("b", 40)+"@erin.example:26656\n")
	require.NotContains(t, run(t, "init", "--dir", dir).ok(t), "wrote", "it remembers the cards")
	run(t, "init", "--dir", dir, "--force", released("bob.json")).ok(t)
	require.Regexp(t, `^#.*\n.*erin.*\n.*bob.*\n$`, content(t, dir, "peers"))
	edit(t, dir, "peers", "bob.example:26656", "bob.example:26656 # Bob")
	require.Regexp(t, `keeps your \w+@bob`, run(t, "init", "--dir", dir, "--force", released("alice.json")).ok(t))
}
