package commands

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// The RPC names a contract that answers as a registry does. It could be anybody's.
func TestNoBondGoesWhereOnlyAStrangerSays(t *testing.T) {
	const refusal = "could cost the bond"
	w, erin := newRegistryWorld(t), newJoiner(t)
	w.adopt(w.as(w.owner, "deploy").ok(t))
	w.as(w.owner, "allow", erin.hex).ok(t)
	settings := func(port string) string {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "op-node.env"), []byte("OP_NODE_SHARED_SEQUENCER_RPC_PORT="+port+"\n"), 0o600))
		return dir
	}
	rpc, err := url.Parse(w.rpcURL)
	require.NoError(t, err)

	w.runOnHearsay("join", erin.flags("--bond", "32", "--key-file", w.holder.file)...).fails(t, ExitUsage, refusal)
	w.runOnHearsay("join", erin.flags("--bond", "32", "--key-file", w.holder.file, "--dir", settings("1"))...).fails(t, ExitUsage, refusal)
	w.runOnHearsay("join", erin.flags("--bond", "32", "--safe", safeAddress.Hex())...).fails(t, ExitUsage, refusal)
	w.runOnHearsay("consent", erin.flags("--holder", w.holder.address.Hex())...).fails(t, ExitUsage, refusal)
	require.Equal(t, "100 ETH", w.balance(w.holder.address))

	consent := w.runOnHearsay("consent", erin.flags("--holder", w.holder.address.Hex(), "--dir", settings(rpc.Port()))...).ok(t)
	w.runOnHearsay("join", "--bond", "32", "--key-file", w.holder.file, "--consent", write(t, consent)).ok(t)
	w.runOnHearsay("update", "--add", "1", "--key-file", w.holder.file, erin.hex).fails(t, ExitUsage, refusal)
	w.runOnHearsay("update", "--endpoint", "new.example:1", "--key-file", w.holder.file, erin.hex).ok(t)
}

func TestAProposedRegistryGetsItsVersion(t *testing.T) {
	first, second := protocol.Default(), protocol.Default()
	first.Registry = common.Address{1}
	second.Registry, second.RegistryVersion = common.Address{2}, protocol.RegistryV2
	another := "registry=" + common.Address{3}.Hex()
	for name, tt := range map[string]struct {
		before      protocol.Params
		assignments []string
		version     uint64
	}{
		"a set's first":          {protocol.Default(), []string{another}, protocol.RegistryV2},
		"a move":                 {first, []string{another}, protocol.RegistryV2},
		"an old one by its name": {second, []string{another, "registry-version=1"}, 0},
		"none":                   {second, []string{"registry="}, 0},
		"another parameter":      {first, []string{"subblocks-per-slot=2"}, 0},
	} {
		p, err := withAssignments(tt.before, tt.assignments)
		require.NoError(t, err, name)
		require.NoError(t, p.Check(), name)
		require.Equal(t, tt.version, p.RegistryVersion, name)
	}
}
