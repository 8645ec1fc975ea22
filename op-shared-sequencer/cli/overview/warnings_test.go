package overview

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func TestWhatOnlyWarns(t *testing.T) {
	gap := []client.ProofFinding{{Text: "a gap"}}
	for want, o := range map[string]Overview{
		"healthy\nwarning  it expires":    {Troubles: []Trouble{{Kind: "certificate", Reason: "it expires"}}},
		"degraded\n  a gap":               {FaultProofs: &client.FaultProofs{Checked: true, Findings: gap}}, // of an older node that is not strict
		"degraded\n  it is not known yet": {FaultProofs: &client.FaultProofs{}},
		"healthy\nslot":                   {FaultProofs: &client.FaultProofs{Checked: true}},
	} {
		o.Chains = []Chain{{Ready: true}}
		o.judge(Limits{})
		var out strings.Builder
		require.NoError(t, o.Write(&out, Style{}))
		require.Regexp(t, "^"+want, out.String())
	}
}
