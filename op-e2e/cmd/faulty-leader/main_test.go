package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
)

// No program can import a main package. So a release could only get this code by building it, or by copying the tests' programs.
func TestNoReleaseHasIt(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	for _, pattern := range []string{"ops/install/*.sh", "ops/docker/*.sh", "ops/docker/*.Dockerfile"} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, files, pattern)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, way := range []string{"faulty-leader", "op-e2e/cmd/...", "op-e2e/...", "build/programs"} {
				require.NotContains(t, string(text), way, file)
			}
		}
	}
}

func TestEachFaultHasATactic(t *testing.T) {
	for _, kind := range schedule.Kinds() {
		_, err := newPlay(order{Tactic: string(kind)})
		require.Equal(t, kind.OfLeader(), err == nil, "%s: %v", kind, err)
	}
}
