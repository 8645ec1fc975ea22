package synccall_test

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
)

// An engine that cannot watch a call gets it in one batch with its trial. The client answers it without the remote call.
func TestCaughtRevertInABatch(t *testing.T) {
	n := newNode(t, 0)
	n.clientsBecome(oldRelease)
	n.block()
	home := n.rollups[chainA]
	ask := func(app common.Address) (result common.Hash, requests int64) {
		for range 2 { // the first one also reads the app's code
			requests = -home.wires.requests.Load()
			require.NoError(t, n.gateway.Client().Call(&result, "eth_call", object{"from": wallets[0].Addr, "to": app, "data": common.Hash{7}}, "latest"))
		}
		return result, requests + home.wires.requests.Load()
	}
	result, requests := ask(staysPut)
	require.Equal(t, common.Hash{7}, result)
	require.EqualValues(t, 1, requests)

	require.NoError(t, home.client.Client().Call(&result, "eth_call", object{"to": fallsBack}, "latest"))
	require.Zero(t, result, "at the client it succeeds, with its fallback")
	result, requests = ask(fallsBack)
	require.Equal(t, common.Hash{31: 1}, result)
	require.EqualValues(t, 1, requests)
}
