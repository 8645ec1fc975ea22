package games

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-chain-ops/foundry"
)

func TestRequirementsAreErrorsOfTheContracts(t *testing.T) {
	known := []string{"OPContractsManagerMigrator_InteropNotEnabled()"} // of OPCM 8
	for _, name := range []string{"OPContractsManagerMigrator", "OPContractsManagerV2"} {
		artifact, err := foundry.OpenArtifactsDir("../../../build/contracts/forge-artifacts").ReadArtifact(name+".sol", name)
		require.NoError(t, err)
		for _, e := range artifact.ABI.Errors {
			known = append(known, e.Sig)
		}
	}
	require.Subset(t, known, slices.Collect(maps.Keys(requirements)))
}
