package commands

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// initAgain has the flags of the last run.
func initAgain(t *testing.T, dir string, more ...string) result {
	t.Helper()
	return run(t, append([]string{"init", "--dir", dir, "--lightkdf", "--force"}, more...)...)
}

// genesisOf writes the file of a set on the chains of initIn.
func genesisOf(t *testing.T, args ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "operators.json")
	run(t, append([]string{"genesis", "--out", file, "--set", "ours", "--chains", "10,130"}, args...)...).ok(t)
	return file
}

func cardOf(dir string) string { return filepath.Join(dir, card.File) }

// runAt runs a command that loads a node's settings into the environment.
func runAt(t *testing.T, dir, command string, more ...string) (r result) {
	t.Run(command, func(t *testing.T) {
		forgetSettings(t, dir)
		r = run(t, append([]string{command, "--dir", dir}, more...)...)
	})
	return r
}

func forgetSettings(t *testing.T, dir string) {
	env, err := envfile.Read(filepath.Join(dir, "op-node.env"))
	require.NoError(t, err)
	for name := range env {
		t.Setenv(name, "") // takes back what a command sets
	}
}

// soloOperator has sequenced, with these flags of init.
func soloOperator(t *testing.T, flags ...string) string {
	dir := t.TempDir()
	initIn(t, dir, append(flags, "--from", gossipKeys(t, "11"))...).ok(t)
	sequencedAlone(t, dir)
	return dir
}

func TestNewProviderStaysInTheSet(t *testing.T) {
	operator, follower := t.TempDir(), t.TempDir()
	initIn(t, operator, "--host", "localhost").ok(t)
	initIn(t, follower, "--follower", "--from", gossipKeys(t, "11")).ok(t)
	set := genesisOf(t, cardOf(operator))
	for _, dir := range []string{operator, follower} {
		initAgain(t, dir, "--operators", set, cardOf(operator)).ok(t)
		settings := content(t, dir, "op-node.env")
		provider := []string{"--l1", "http://127.0.0.1:3", "--l1-beacon", "http://127.0.0.1:4"}
		initIn(t, dir, append(provider, "--force")...).fails(t, ExitFailed, "leave out --from")
		require.Equal(t, settings, content(t, dir, "op-node.env"))

		initAgain(t, dir, provider...).ok(t)
		require.Regexp(t, `(?s)L1_ETH_RPC=http://127.0.0.1:3\n.*ROTATION=cometbft`, content(t, dir, "op-node.env"))

		require.NoError(t, os.Remove(filepath.Join(dir, "op-node.env")))
		initIn(t, dir, "--force").fails(t, ExitFailed, "this node is in a set")
		initAgain(t, dir).ok(t)
	}
}

func TestBackToOneOperator(t *testing.T) {
	stays, retires := t.TempDir(), t.TempDir()
	initIn(t, stays, "--host", "localhost").ok(t)
	initIn(t, retires, "--host", "127.0.0.2").ok(t)
	set := genesisOf(t, "a="+cardOf(stays), "b="+cardOf(retires))
	for _, dir := range []string{stays, retires} {
		initAgain(t, dir, "--operators", set, cardOf(stays), cardOf(retires)).ok(t)
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "data/node/shared-sequencer/consensus/data/blockstore.db"), 0o700))
	}
	check := func(dir string, more ...string) result {
		return runAt(t, dir, "check-config", append([]string{"--ports=false", "--", "--shared-sequencer.same-slot-messages"}, more...)...)
	}

	check(retires).ok(t)
	keys := filepath.Join(retires, "data/node/shared-sequencer")
	require.NoError(t, os.Rename(keys, keys+"-retired"))
	require.Regexp(t, "error .*operator-key-file", check(retires).out)

	require.Contains(t, initAgain(t, stays, "--host", "").ok(t), "have every other operator retire its keys")
	refused := check(stays)
	require.NotZero(t, refused.code)
	require.Regexp(t, "error .* has the data of a set", refused.out)
	check(stays, "--shared-sequencer.leave-set").ok(t)
	require.NotContains(t, initIn(t, stays, "--force").ok(t), "leaves its set", "it is alone already")
}

func TestSoloOperatorJoinsOnlyByAHandOver(t *testing.T) {
	solo, other := soloOperator(t), t.TempDir()
	initIn(t, other, "--host", "127.0.0.2").ok(t)
	set := genesisOf(t, cardOf(other))
	settings, record := content(t, solo, "op-node.env"), content(t, solo, "init.json")
	for _, flags := range [][]string{
		{"--host", "localhost"},
		{"--host", "localhost", "--operators", set, cardOf(other)},
		{"--follower", "--operators", set, cardOf(other)},
	} {
		initAgain(t, solo, flags...).fails(t, ExitFailed, "add --hand-over")
		require.Equal(t, settings, content(t, solo, "op-node.env"))
		require.Equal(t, record, content(t, solo, "init.json"))
	}

	ledger := filepath.Join(solo, "data/node/shared-sequencer/ledger")
	require.NoError(t, os.Rename(ledger, ledger+"-solo"))
	require.NoError(t, os.WriteFile(ledger, nil, 0o600))
	initAgain(t, solo, "--host", "localhost").fails(t, ExitFailed, "whether this node has sequenced alone is unknown")
	require.NoError(t, os.Remove(ledger))
	initAgain(t, solo, "--host", "localhost", "--operators", set, cardOf(other)).ok(t)
}

func TestNodeStandsByUntilTheHandOver(t *testing.T) {
	first, second := soloOperator(t), t.TempDir()
	initAgain(t, first, "--host", "localhost", "--hand-over").ok(t)
	initIn(t, second, "--host", "127.0.0.2").ok(t)
	set := genesisOf(t, "a="+cardOf(first), "b="+cardOf(second))
	initAgain(t, second, "--operators", set, cardOf(first)).ok(t)
	initAgain(t, second, cardOf(second)).fails(t, ExitFailed, "would vote too early")
	initIn(t, second, "--force", "--host", "127.0.0.2", "--operators", set).fails(t, ExitFailed, "would vote too early")
	initAgain(t, second).ok(t)
	require.Contains(t, content(t, second, "op-node.env"), "TAKE_OVER_FROM")
}

func TestHandOverKeepsParameters(t *testing.T) {
	first := soloOperator(t, "--sync-chains", "10,130", "--encrypted-bundles")
	edit(t, first, "op-node.env", "OP_SUPERNODE_DATA_DIR", `OP_NODE_SHARED_SEQUENCER_ORDER=fcfs
OP_NODE_SHARED_SEQUENCER_SUBBLOCKS_PER_SLOT=4
OP_NODE_SHARED_SEQUENCER_RELAY_SENDER_GAS=3000000
OP_SUPERNODE_DATA_DIR`)
	initAgain(t, first, "--host", "localhost", "--hand-over").ok(t)
	paramsOf := func(file string) protocol.Params {
		g, err := operators.LoadGenesis(file)
		require.NoError(t, err)
		return g.Params
	}
	handOver := func(set string) string {
		initAgain(t, first, "--operators", set, cardOf(first)).ok(t)
		refused := runAt(t, first, "hand-over", "--timeout=1s")
		require.Contains(t, refused.err, "nothing is stopped", "no node runs")
		return refused.err
	}

	want, err := protocol.Default().With("sync-chains=10,130", "bundles.encrypted=true", "order=fcfs", "subblocks-per-slot=4", "encrypted.sender-gas=3000000")
	require.NoError(t, err)
	set := genesisOf(t, cardOf(first))
	require.Equal(t, want, paramsOf(set))
	require.NotContains(t, content(t, "", set), "chosen", "which earlier releases refuse")
	require.NotContains(t, handOver(set), "would change")

	set = genesisOf(t, "--param", "sync-chains=", "--param", "subblocks-per-slot=2", cardOf(first))
	want.SyncChains, want.Subblocks = "", 2
	require.Equal(t, want, paramsOf(set))
	require.NotContains(t, handOver(set), "would change", "somebody has asked for that")

	stale := genesisOf(t, "--param", "subblocks-per-slot=2", cardOf(first))
	edit(t, first, "op-node.env", "ORDER=fcfs", "ORDER=priority")
	said := handOver(stale)
	require.Regexp(t, "error +the hand-over would change order from priority to fcfs", said)
	require.NotContains(t, said, "would change subblocks-per-slot")

	own, err := card.Read(cardOf(first))
	require.NoError(t, err)
	said = handOver(genesisOf(t, "--operator", "a="+own.Address.Hex()+","+own.ConsensusKey.String()+",1"))
	require.Regexp(t, "(?s)error +the hand-over would change bundles.encrypted from true to false.*sync-chains from 10,130 to unset", said)

	edit(t, first, card.File, `"subblocksPerSlot": 4`, `"subblocksPerSlot": 400`)
	run(t, "genesis", "--set", "ours", "--chains", "10,130", cardOf(first)).fails(t, ExitUsage, "parameters: subblocks-per-slot is 400")
}
