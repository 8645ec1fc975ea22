package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTypesAreGenerated(t *testing.T) {
	want, err := generate("../../../../client")
	require.NoError(t, err)
	have, err := os.ReadFile("../../types.go")
	require.NoError(t, err)
	require.Equal(t, string(want), string(have), "run go generate ./op-shared-sequencer/rpc")
}
