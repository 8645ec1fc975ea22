package commands

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/p2p/enode"
	"github.com/stretchr/testify/require"
)

// rethArgs runs a script of init, whose op-reth prints its arguments.
func rethArgs(t *testing.T, dir, script string) []string {
	t.Helper()
	out, err := exec.Command("/bin/sh", filepath.Join(dir, script)).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

func printingReth(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "an op-reth")
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\nprintf '%s\\n' \"$@\"\n"), 0o755))
	return path
}

func TestInitReth(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "Bob's operator")
	initIn(t, dir, "--op-reth", "/nope").fails(t, ExitFailed, "--op-reth: ")
	require.Contains(t, initIn(t, dir, "--op-reth", printingReth(t)).ok(t), "op-reth at http://127.0.0.1:9546")
	require.Equal(t, "10=ws://127.0.0.1:9545,130=ws://127.0.0.1:9546", accepted(t, dir)["OP_NODE_SHARED_SEQUENCER_ENGINES_PUBLIC"])
	require.NoFileExists(t, filepath.Join(dir, "op-geth-10.env"))
	require.Contains(t, content(t, dir, "op-batcher-10.env"), "OP_BATCHER_THROTTLE_ADDITIONAL_ENDPOINTS=http://127.0.0.1:7545/sequencer/10")
	require.Contains(t, rethArgs(t, dir, "op-reth-10.sh"), "--chain=optimism")
	require.Subset(t, rethArgs(t, dir, "op-reth-130.sh"), []string{
		"node", "--chain=unichain", "--datadir=" + filepath.Join(dir, "data", "reth-130"), "--ws.port=9546", "--authrpc.port=9552", "--max-inbound-peers=0",
	})

	edited := strings.Replace(content(t, dir, "op-reth-10.sh"), "  --ws ", "  --full \\\n  --ws ", 1)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "op-reth-10.sh"), []byte(edited), 0o644))
	run(t, "init", "--dir", dir, "--force", "--port-offset=100").ok(t)
	require.Subset(t, rethArgs(t, dir, "op-reth-10.sh"), []string{"--full", "--ws.port=9645"}, "init remembers op-reth, and keeps the edit")
}

// One operator of a set has op-reth, the other op-geth.
func TestInitRethInSet(t *testing.T) {
	dirs, own := []string{t.TempDir(), t.TempDir()}, [][]string{{"--op-reth", printingReth(t)}, nil}
	set := filepath.Join(t.TempDir(), "operators.json")
	var files []string
	var cards [2]struct{ Enodes map[int]string }
	for i, dir := range dirs {
		initIn(t, dir, append(own[i], "--host", "localhost", fmt.Sprintf("--port-offset=%d", 100*i))...).ok(t)
		require.NoError(t, json.Unmarshal([]byte(content(t, dir, "card.json")), &cards[i]))
		files = append(files, filepath.Join(filepath.Dir(set), fmt.Sprintf("o%d.json", i)))
		require.NoError(t, os.WriteFile(files[i], []byte(content(t, dir, "card.json")), 0o644))
	}
	run(t, append([]string{"genesis", "--out", set, "--set", "ours", "--chains", "10,130"}, files...)...).ok(t)
	run(t, append([]string{"init", "--dir", dirs[0], "--lightkdf", "--operators", set}, files...)...).ok(t)
	require.Subset(t, rethArgs(t, dirs[0], "op-reth-130.sh"), []string{
		"--port=30304", "--trusted-peers=" + cards[1].Enodes[130], "--tx-propagation-policy=trusted", "--ws.api=admin,eth,net,web3,txpool,miner,debug",
	})
	key, err := crypto.HexToECDSA(content(t, dirs[0], "op-reth-130.nodekey")) // as strict as op-reth
	require.NoError(t, err)
	require.Equal(t, enode.PubkeyToIDV4(&key.PublicKey), enode.MustParseV4(cards[0].Enodes[130]).ID())
}
