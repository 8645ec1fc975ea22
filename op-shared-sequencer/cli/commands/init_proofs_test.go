package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestInitDropsTheStrictFlagOfAnEarlierRelease(t *testing.T) {
	const strict, next = "OP_NODE_SHARED_SEQUENCER_FAULT_PROOFS_STRICT", "OP_NODE_SHARED_SEQUENCER_FAULT_PROOFS_NO_CHALLENGER"
	dir := t.TempDir()
	initIn(t, dir, "--no-challenger").ok(t)
	require.NotContains(t, accepted(t, dir), strict)

	for name, newline := range map[string]string{"op-node.env": "\n", "init.json": `\n`} { // as that release wrote them
		text := strings.Replace(content(t, dir, name), next, strict+"=true"+newline+next, 1)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	require.Contains(t, accepted(t, dir), strict)
	initIn(t, dir, "--force").ok(t)
	require.NotContains(t, accepted(t, dir), strict)
}

func TestInitRemembersTheRoleInFaultProofs(t *testing.T) {
	dir := t.TempDir()
	require.Contains(t, initIn(t, dir, "--keep-proofs", "--no-challenger").ok(t), "kona-host needs --op-reth")
	require.Contains(t, content(t, dir, "op-geth-10.env"), "GETH_HISTORY_TRIENODE=2592000")
	run(t, "init", "--dir", dir, "--force", "--op-reth", printingReth(t)).ok(t)
	require.Equal(t, "true", accepted(t, dir)["OP_NODE_SHARED_SEQUENCER_FAULT_PROOFS_NO_CHALLENGER"])
	require.Subset(t, rethArgs(t, dir, "op-reth-10.sh"), []string{"--rpc.eth-proof-window=1209600", "--http.api=eth,net,web3,txpool,miner,debug"})
}
