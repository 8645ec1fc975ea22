package commands

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

func TestTooFewPeersLeadsOn(t *testing.T) {
	require.ErrorContains(t, new(app).explainFetch(cometbft.ErrTooFew), "their cards as arguments, or --registry")
}
