package registry

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/superchain"
	upstream "github.com/ethereum-optimism/optimism/op-node/superchain"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Apart from the corrections, every chain is what upstream makes of it.
func TestAsUpstream(t *testing.T) {
	for id := range corrections {
		require.Contains(t, superchain.Chains, id)
	}
	for id := range superchain.Chains {
		got, err := Find("", id)
		require.NoError(t, err)
		want, err := upstream.LoadOPStackRollupConfig(id)
		require.NoError(t, err)
		if _, ok := corrections[id]; ok {
			require.NotEqual(t, want, got.Rollup, "upstream has caught up on %s: delete its correction", got.Name)
			want.KarstTime, want.KeepKarstUpgradeGas, want.LagoonTime = got.Rollup.KarstTime, got.Rollup.KeepKarstUpgradeGas, got.Rollup.LagoonTime
		}
		require.Equal(t, want, got.Rollup, got.Name)
	}
}

// The chains of a dependency set agree on it, and on Lagoon's time.
func TestSets(t *testing.T) {
	for id, size := range map[uint64]int{10: 2, 11155420: 2, 57073: 1, 1946: 1} {
		c, err := Find("", id)
		require.NoError(t, err)
		require.Len(t, c.Set.Chains(), size)
		require.NotNil(t, c.Rollup.LagoonTime)
		for _, member := range c.Set.Chains() {
			other, err := Find("", eth.EvilChainIDToUInt64(member))
			require.NoError(t, err)
			require.Equal(t, c.Set, other.Set)
			require.Equal(t, c.Rollup.LagoonTime, other.Rollup.LagoonTime)
		}
	}
	_, err := Find("", 901)
	require.ErrorIs(t, err, ErrUnknown)
}
