package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Upstream's sequencer no longer has the limit, and must not seem to.
func TestMaxSafeLag(t *testing.T) {
	const lag = "--vn.all.sequencer.max-safe-lag=7"
	c, _, err := parse(t, mainnets(t, lag, "--shared-sequencer.enabled", "--shared-sequencer.chains=10")...)
	require.NoError(t, err, "a chain that is only followed has no sequencer")
	require.EqualValues(t, 7, c.Nodes[eth.ChainIDFromUInt64(10)].Driver.MaxSafeLag)

	_, _, err = parse(t, mainnets(t, lag, "--vn.all.sequencer.enabled")...)
	require.ErrorContains(t, err, "only the shared sequencer obeys sequencer.max-safe-lag")
}
