package stock

import (
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
)

// op-node's EVM has Karst's rules without the rest of Osaka, as op-reth does, whatever the client's genesis file says.
func TestKarstIsNotOsaka(t *testing.T) {
	op, err := registry.Find("", 10)
	require.NoError(t, err)
	rules := ChainConfig(op.Rollup).Rules(big.NewInt(1), true, *op.Rollup.LagoonTime)
	require.True(t, rules.IsOptimismKarst)
	require.False(t, rules.IsOsaka)
}
