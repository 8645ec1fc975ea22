package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryMutationFindsItsCode(t *testing.T) {
	_, err := mutate("../..")
	require.NoError(t, err)
}
