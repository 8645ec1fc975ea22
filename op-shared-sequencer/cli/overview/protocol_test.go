package overview

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func TestOutdatedVoterIsBlamedForMissedTurns(t *testing.T) {
	for want, bob := range map[string]client.OperatorProgram{
		"operator alice missed its last turns":                  {Name: "bob", Program: "v4", Newest: 4},
		"operator bob runs v4 with op-geth v3 on chain 902 (up": {Name: "bob", Program: "v4 with op-geth v3 on chain 902", Newest: 3},
	} {
		o := &Overview{
			Protocol:  &client.Protocol{Version: 4, Operators: []client.OperatorProgram{bob}},
			Agreement: &Agreement{Running: true, Quorum: new(Quorum), Operators: []Operator{{Name: "alice", Shortened: true}}},
		}
		o.judgeProtocol()
		o.judgeAgreement(Limits{})
		require.Len(t, o.Problems, 1)
		require.Contains(t, o.Problems[0].Text, want)
	}
}
