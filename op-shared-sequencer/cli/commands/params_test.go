package commands

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestParamsOfANewSet(t *testing.T) {
	keys := fields(t, run(t, "keys", "make", "--plain", "--data-dir", t.TempDir()).ok(t))
	genesis := func(file string, params ...string) []string {
		return slices.Concat([]string{"genesis", "--out", file, "--set", "test", "--chains", "901", "--operator", "a=" + keys["address"] + "," + keys["consensus key"] + ",1"}, params)
	}
	made := func(params ...string) protocol.Params {
		file := filepath.Join(t.TempDir(), "operators.json")
		run(t, genesis(file, params...)...).ok(t)
		g, err := operators.LoadGenesis(file)
		require.NoError(t, err)
		return g.Params
	}
	want := protocol.Default()
	require.Equal(t, want, made())
	require.Zero(t, made("--param", "version=1"))
	want.Subblocks, want.Encrypted = 5, true
	require.Equal(t, want, made("--param", "subblocks-per-slot=5", "--param", "bundles.encrypted=true"))
	want.SyncChains = "901,902"
	require.Equal(t, want, made("--chains", "902", "--param", "subblocks-per-slot=5,sync-chains=902, 901,bundles.encrypted=true"))

	file := filepath.Join(t.TempDir(), "operators.json")
	run(t, genesis(file, "--param", "sync-chains=901,903")...).fails(t, ExitUsage, "chain 903 is not sequenced here")
	run(t, genesis(file, "--param", "version=1,subblocks-per-slot=5")...).fails(t, ExitUsage, "version 1 has no agreed parameters")
	run(t, genesis(file, "--param", "subblocks=5")...).fails(t, ExitUsage, "subblocks-per-slot=1")
	run(t, "operators", "propose", "params", "refunds").fails(t, ExitUsage, "<name>=<value>")
}
