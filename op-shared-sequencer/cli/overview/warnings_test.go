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
		"warning  a gap\nhealthy":         {FaultProofs: &client.FaultProofs{Checked: true, Findings: gap}},
		"degraded\n  a gap":               {FaultProofs: &client.FaultProofs{Checked: true, Strict: true, Findings: gap}, Failsafe: true},
		"degraded\n  it is not known yet": {FaultProofs: &client.FaultProofs{Strict: true}},
		"healthy\nnot checked: fault":     {FaultProofs: &client.FaultProofs{}},
		"healthy\nslot":                   {FaultProofs: &client.FaultProofs{Checked: true}},
	} {
		o.Chains = []Chain{{Ready: true}}
		o.judge(Limits{})
		var out strings.Builder
		require.NoError(t, o.Write(&out, Style{}))
		require.Regexp(t, "^"+want, out.String())
	}
}
