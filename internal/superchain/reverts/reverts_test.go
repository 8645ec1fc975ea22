package reverts

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-chain-ops/foundry"
)

// A new release of the contracts may add an error, or rename one.
func TestErrorsOfTheBridgesAreKnown(t *testing.T) {
	for _, name := range []string{"SuperchainETHBridge", "ETHLiquidity", "SuperchainTokenBridge"} {
		artifact, err := foundry.OpenArtifactsDir("../../../build/contracts/forge-artifacts").ReadArtifact(name+".sol", name)
		require.NoError(t, err)
		require.NotEmpty(t, artifact.ABI.Errors)
		for _, e := range artifact.ABI.Errors {
			signature, _ := Name([4]byte(e.ID[:]))
			require.Equal(t, e.Sig, signature)
		}
	}
}
