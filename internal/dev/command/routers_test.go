package command

import (
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestOnlyTheSecondRouter(t *testing.T) {
	r := start(t)
	require.Empty(t, devtest.Ask[hexutil.Bytes](r.a, "eth_getCode", intent.Router, "latest"))

	version := devtest.Encode("version()")
	unversioned := &intent.Intent{User: r.Accounts[0].Address, Calls: []intent.Call{{ChainID: 901, To: intent.RouterV2, Data: version}}}
	simulation := devtest.Ask[client.IntentSimulation](r.sequencer, "sharedseq_simulateIntent", unversioned)
	require.Contains(t, simulation.Failure.Reason, "give the intent version 2", "on the wire, no version means the first")

	read := client.CallArgs{ChainID: 901, To: intent.RouterV2, Data: version}
	require.NotEmpty(t, devtest.Ask[hexutil.Bytes](r.sequencer, "sharedseq_call", read), "a read without a version takes the router that the chain has")
}
