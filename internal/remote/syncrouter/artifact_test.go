package syncrouter

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestArtifactCreatesTheClientsRouter(t *testing.T) {
	artifacts := filepath.Join("..", "..", "..", "build", "contracts", "forge-artifacts")
	for _, path := range []string{artifacts, filepath.Join(artifacts, "SyncRouter.sol", "SyncRouter.json")} {
		_, err := Read(path)
		require.NoError(t, err, "a released contract must not change; for another, replace its address wherever git grep -i finds it")
	}
}
