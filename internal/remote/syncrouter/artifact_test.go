package syncrouter

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestArtifactCreatesTheClientsRouter(t *testing.T) {
	_, err := Read(filepath.Join("..", "..", "..", "build", "contracts", "forge-artifacts"))
	require.NoError(t, err, "a released contract must not change; for another, replace its address wherever git grep -i finds it")
}
