package commands

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// The owner of one of two chains follows an operator that has the key of neither.
func TestInitFollower(t *testing.T) {
	operator, follower, from := t.TempDir(), t.TempDir(), t.TempDir()
	set, card := filepath.Join(t.TempDir(), "operators.json"), filepath.Join(operator, "card.json")
	initIn(t, operator, "--host", "localhost").ok(t)
	run(t, "genesis", "--out", set, "--set", "ours", "--chains", "10,130", card).ok(t)
	out := initIn(t, operator, "--host", "localhost", "--operators", set, card).ok(t)
	require.NotContains(t, out, "gossip is off")
	require.NotContains(t, accepted(t, operator), "OP_NODE_SHARED_SEQUENCER_GOSSIP_KEY_FILE")

	initIn(t, follower, "--follower", "--peer", card).fails(t, ExitUsage, "expected --operators")
	initIn(t, follower, "--follower", "--host", "localhost", "--operators", set, card).fails(t, ExitUsage, "no --host")
	initIn(t, follower, "--follower", "--operators", set, card).fails(t, ExitFailed, "no p2p-<chain>.key")
	require.NoError(t, os.WriteFile(filepath.Join(from, "p2p-130.key"), []byte(keyOf("11")), 0o600))
	initIn(t, follower, "--follower", "--from", from).ok(t)
	early := content(t, follower, "card.json")
	require.NoFileExists(t, filepath.Join(follower, "op-node.env"), "nothing can start before there is a set")
	args := []string{"--follower", "--from", from, "--operators", set}
	initIn(t, follower, args...).fails(t, ExitFailed, "expected the cards")
	initIn(t, operator, append(args, card)...).fails(t, ExitFailed, "is an operator's key")
	entry := regexp.MustCompile(`follower:[0-9a-f]{40}`).FindString(initIn(t, follower, append(args, card)...).ok(t))
	require.NotEmpty(t, entry)
	require.Contains(t, early, entry, "the operators could have its card before the genesis file")

	env := accepted(t, follower)
	require.Equal(t, "true", env["OP_NODE_SHARED_SEQUENCER_FOLLOWER"])
	require.Equal(t, "130="+filepath.Join(follower, "genesis/p2p-130.key"), env["OP_NODE_SHARED_SEQUENCER_GOSSIP_KEY_FILE"])
	require.Equal(t, "true", env["OP_SUPERNODE_VN_10_P2P_DISABLE"])
	require.Contains(t, content(t, follower, "op-batcher-130.env"), "THROTTLE_ADDITIONAL_ENDPOINTS=http://127.0.0.1:7545/sequencer/130")
	require.Contains(t, content(t, follower, "op-geth-130.env"), "GETH_MAXPEERS=0")
	for _, name := range []string{"op-batcher-10.env", "genesis/relayer.key"} {
		require.NoFileExists(t, filepath.Join(follower, name))
	}
	require.Contains(t, run(t, "init", "--dir", follower).ok(t), entry, "it stays the same follower")

	// An operator that had the key gives it up.
	run(t, "init", "--dir", operator, "--force", "--from", from).ok(t)
	require.Contains(t, accepted(t, operator), "OP_NODE_SHARED_SEQUENCER_GOSSIP_KEY_FILE")
	require.NoError(t, os.Remove(filepath.Join(operator, "genesis/p2p-130.key")))
	save(t, operator, "peers", content(t, operator, "peers")+entry+"\n")
	run(t, "init", "--dir", operator, "--force").ok(t)
	require.Contains(t, content(t, operator, "peers"), entry)
	require.NotContains(t, accepted(t, operator), "OP_NODE_SHARED_SEQUENCER_GOSSIP_KEY_FILE")
}
