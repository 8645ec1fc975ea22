package syncrouter

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestArtifactCreatesTheClientsRouter(t *testing.T) {
	_, err := Read(filepath.Join("..", "..", "build", "contracts", "forge-artifacts", Artifact))
	require.NoError(t, err, "if the contract has changed, set intent.Router, which client.SyncRouter repeats, to the address that its init code creates")
}
