package sim

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The checks of the promises about money notice when a safeguard is missing.
func TestSeedsFindLostMoney(t *testing.T) {
	for found, without := range map[string]safeguards{
		"the relayers have lost": {subsidy: true},
		"has called it dropped":  {dropped: true},
	} {
		t.Run(found, func(t *testing.T) {
			for seed := int64(8*families + moneySeed); seed < 40*families; seed += families {
				s := newMoneySim(seed, nil)
				s.without = without
				if err := s.run(); err != nil && strings.Contains(err.Error(), found) {
					t.Log(err)
					require.NoError(t, newMoneySim(seed, nil).run(), "with the safeguard")
					return
				}
			}
			t.Fatal("no seed finds it")
		})
	}
}
