// Package reference runs init for tests that compare settings which were made without it.
package reference

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Chains are those of the reference.
func Chains() []uint64 { return []uint64{901, 902} }

// Operator is what init makes, with its defaults and a gateway, for the first of some operators on an L1 with blocks of 12 s.
func Operator(t testing.TB, operators int) *network.Home {
	t.Helper()
	artifacts, err := genesis.FindArtifacts(".")
	require.NoError(t, err)
	config := genesis.DevConfig(artifacts, 1_800_000_000, Chains()...)
	config.Lean = true
	config.CacheDir = filepath.Join(filepath.Dir(filepath.Dir(artifacts)), "genesis")
	built, err := genesis.Build(t.Context(), config)
	require.NoError(t, err)
	dir := t.TempDir()
	m := network.Manifest{
		Genesis: filepath.Join(dir, "genesis"), Chains: Chains(), L1BlockTime: 12, Client: devnet.Process, Gateway: true,
		Set: "reference", SetFile: filepath.Join(dir, "operators.json"), Params: protocol.Default(),
	}
	require.NoError(t, built.Write(m.Genesis))
	for i := range operators {
		name := fmt.Sprint("operator-", i)
		m.Nodes = append(m.Nodes, network.Node{Name: name, Key: i, Power: 1, Dir: filepath.Join(dir, name), L1: "http://l1:8545", Beacon: "http://l1:5052"})
	}
	made, err := network.Make(t.Context(), m)
	require.NoError(t, err)
	return made.Homes[0]
}
