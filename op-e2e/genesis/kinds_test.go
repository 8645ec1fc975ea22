package genesis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
)

func TestKinds(t *testing.T) {
	config := func() Config {
		c := DevConfig(t.TempDir(), 1, 901, 902, 903, 904)
		c.Chains[1].Kind, c.Chains[2].Kind = chainkind.Kind{AltDA: chainkind.Keccak}, chainkind.Kind{GasToken: true}
		return c
	}
	c := config()
	require.NoError(t, c.Check())
	require.Equal(t, []Set{{Chains: []uint64{901, 904}}, {Chains: []uint64{902}}, {Chains: []uint64{903}}}, c.sets())

	for cause, change := range map[string]func(*Config){
		"not in the dependency set 901+903":       func(c *Config) { c.Sets = []Set{{Chains: []uint64{901, 903}}} },
		"expected Karst and Lagoon from the":      func(c *Config) { c.Lagoon = 30 },
		"chains [901 902] have Keccak commitment": func(c *Config) { c.Chains[0].Kind.AltDA = chainkind.Keccak },
	} {
		c := config()
		change(&c)
		require.ErrorContains(t, c.Check(), cause)
	}
}
