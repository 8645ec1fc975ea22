package service

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStatusNotesASpentSubsidy(t *testing.T) {
	cfg, engines := realConfig(t)
	cfg.SharedSequencer.RelayBudget = 1
	o := observe(t, cfg, Options{Engines: engines})
	bundles, chain := o.sequencer.(*shared).bundles, cfg.SharedSequencer.Chains[0]
	const never = 1 << 40 // a slot before which the budget does not refill
	bundles.subsidy.SetFilled(never, chain, 0.2)
	require.Empty(t, o.status().Chains[0].Notes)
	bundles.subsidy.SetFilled(never, chain, 0.055)
	st := o.status().Chains[0]
	require.Len(t, st.Notes, 1)
	require.Contains(t, st.Notes[0], "its subsidy is spent but for 5 %")
	require.Empty(t, st.Warnings, "they would make the node unhealthy")
}
