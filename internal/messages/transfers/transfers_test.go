package transfers

import (
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestDestinations(t *testing.T) {
	sets := depsets.Sets{901: {901, 902, 905}, 902: {901, 902, 905}, 903: {903}}
	to := func(chain int64) Transfer { return Transfer{Source: 901, Destination: big.NewInt(chain)} }
	require.NoError(t, to(902).Check(sets))
	require.NoError(t, to(905).Check(sets), "others sequence it")
	require.ErrorIs(t, to(903).Check(sets), depsets.ErrApart)
	require.ErrorIs(t, to(904).Check(sets), ErrLost)
	require.NoError(t, to(904).Check(nil), "the set is not known")
}

// Anybody chooses calldata, and any contract can emit a bridge's event.
func FuzzOnlyBridgesMakeTransfers(f *testing.F) {
	for size := range 5 {
		f.Add(make([]byte, size*common.HashLength), uint8(size))
	}
	f.Fuzz(func(t *testing.T, data []byte, topics uint8) {
		for _, at := range []common.Address{predeploys.SuperchainETHBridgeAddr, intent.TokenBridge, {1}} {
			var found []Transfer
			for i, selector := range [][]byte{sendETH, sendERC20} {
				log := &types.Log{Address: at, Topics: slices.Repeat(Events[i:i+1], int(topics%5)), Data: data}
				tx := types.NewTx(&types.DynamicFeeTx{To: &at, Data: slices.Concat(selector, data)})
				found = slices.Concat(found, InCall(901, tx), InLogs(901, []*types.Log{log}))
			}
			for _, transfer := range found {
				require.NotEqual(t, common.Address{1}, at)
				require.Equal(t, at == intent.TokenBridge, transfer.Token != nil)
			}
		}
	})
}
