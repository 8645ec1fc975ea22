package health

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// The table of package overview makes each rule fail, and reads the output of status.

const now = 1_000_000

func oneChain() Facts {
	head := client.Block{Number: 100, Timestamp: now}
	return Facts{Now: time.Unix(now, 0), Status: &client.Status{Chains: []client.ChainStatus{{ChainID: 10, Ready: true, Head: head}}}}
}

func TestOutdatedVoterIsBlamedForMissedTurns(t *testing.T) {
	for want, bob := range map[string]client.OperatorProgram{
		"operator alice missed its last turns":                  {Name: "bob", Program: "v4", Newest: 4},
		"operator bob runs v4 with op-geth v3 on chain 902 (up": {Name: "bob", Program: "v4 with op-geth v3 on chain 902", Newest: 3},
	} {
		f := oneChain()
		f.Status.Agreement = &client.AgreementStatus{Running: true}
		f.Set = &client.Operators{Quorum: new(client.Quorum), Operators: []client.OperatorInfo{{Name: "alice", Shortened: true}}}
		f.Protocol = &client.Protocol{Version: 4, Operators: []client.OperatorProgram{bob}}
		problems := Judge(f, Limits{})
		require.Len(t, problems, 1)
		require.Contains(t, problems[0].Text, want)
	}
}

func TestTheNodeSetsTheLimitOfSafeHeads(t *testing.T) {
	for name, tt := range map[string]struct {
		age     uint64
		nodes   *hexutil.Uint64
		callers time.Duration
		healthy bool
	}{
		"at the node's":               {3600, new(hexutil.Uint64(3600)), NodesSafeLag, true},
		"past the node's":             {3601, new(hexutil.Uint64(3600)), NodesSafeLag, false},
		"the node has none":           {3601, new(hexutil.Uint64(0)), NodesSafeLag, true},
		"at the default of an older":  {600, nil, NodesSafeLag, true},
		"past that default":           {601, nil, NodesSafeLag, false},
		"past the caller's own limit": {61, new(hexutil.Uint64(3600)), time.Minute, false},
	} {
		f := oneChain()
		f.Status.MaxSafeLag = tt.nodes
		f.Heads = map[uint64]Heads{10: {CrossSafe: Block{Number: 1, Timestamp: now - tt.age}}}
		require.Equal(t, tt.healthy, len(Judge(f, Limits{SafeLag: tt.callers})) == 0, name)
	}
}
