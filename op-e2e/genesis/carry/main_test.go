package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Without a release's tags, a static program would resolve names through the C library.
func TestTagsOfGoflagsAreKept(t *testing.T) {
	require.Equal(t, "-tags=carried", tagsFlag("-trimpath"))
	require.Equal(t, "-tags=netgo,osusergo,carried", tagsFlag("-trimpath -tags=netgo,osusergo -buildvcs=false"))
}
