package gateway

import (
	"math/big"
	"net/http"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/transfers"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// etherSentTo is what the bridge logs.
func etherSentTo(chain int64) []*types.Log {
	data := slices.Concat(common.Hash{31: 5}.Bytes(), common.BigToHash(big.NewInt(chain)).Bytes())
	return []*types.Log{{Address: predeploys.SuperchainETHBridgeAddr, Topics: []common.Hash{transfers.Events[0], {}, {}}, Data: data}}
}

// newBridgingWorld has a chain that shares a dependency set, and has not opted in to remote calls.
func newBridgingWorld(t *testing.T) *world {
	w := newWorld(t, func(c *Config) {
		c.Sets, c.Rollups[chainA].LagoonTime = depsets.Sets{chainA: {901, 902}}, new(uint64)
	})
	w.pool.SetSyncChains(nil)
	return w
}

// The network for tests shows the rest with the real bridges, on chains with remote calls and their own engines.
func TestLostTransfersWithoutRemoteCalls(t *testing.T) {
	for name, logs := range map[string]func(*world, []*types.Log){
		"the engine tries it": func(w *world, logs []*types.Log) {
			w.locked(func() { w.tried, w.logs = &engine.Tried{Ran: true, InTurn: true}, logs })
		},
		"another client simulates it": func(w *world, logs []*types.Log) {
			w.set("eth_simulateV1", []object{{"calls": []object{{"logs": logs}}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, tx := newBridgingWorld(t), newTx(0, 10)
			raw, err := tx.MarshalBinary()
			require.NoError(t, err)
			logs(w, etherSentTo(9020))
			for _, err := range []error{
				w.send(tx), w.fails("eth_sendRawTransactionSync", hexutil.Bytes(raw)), w.fails("eth_sendRawTransactionConditional", hexutil.Bytes(raw), object{}),
			} {
				require.ErrorContains(t, err, "chain 9020 is not in the dependency set {901, 902}")
			}
			require.Zero(t, w.forwarded())

			logs(w, etherSentTo(902))
			require.NoError(t, w.send(tx))
			require.Equal(t, 1, w.forwarded())
		})
	}
}

func TestBusyClientLetsNoTransferPassUnseen(t *testing.T) {
	w := newBridgingWorld(t)
	w.set("eth_simulateV1", status(http.StatusTooManyRequests))
	require.ErrorContains(t, w.send(newTx(0, 10)), "does not answer eth_simulateV1")
	require.Zero(t, w.forwarded())
}
