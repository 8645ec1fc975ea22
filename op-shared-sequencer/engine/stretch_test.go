package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/stretch"
)

// A voter reads a carrier's repayment from its return data, which a replay drops after the first megabytes.
func TestJoinedBundlesAreNotReplayed(t *testing.T) {
	require.Less(t, stretch.MostBundled, replayFrom)
}
