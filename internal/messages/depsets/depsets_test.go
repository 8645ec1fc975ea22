package depsets

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

func TestTransactionsBetweenSets(t *testing.T) {
	sets := Sets{901: {901, 902}, 902: {901, 902}, 903: {903}}
	call := func(to common.Address, signature string, args ...any) *types.DynamicFeeTx {
		data, err := w3.MustNewFunc(signature, "").EncodeArgs(args...)
		require.NoError(t, err)
		return &types.DynamicFeeTx{To: &to, Data: data}
	}
	for other, apart := range map[string]bool{"901": false, "902": false, "903": true, "999": false, "0x10000000000000387": false} {
		id, _ := new(big.Int).SetString(other, 0)
		m := messages.Message{Identifier: messages.Identifier{ChainID: eth.ChainIDFromBig(id)}}
		for _, tx := range []*types.DynamicFeeTx{
			call(predeploys.SuperchainETHBridgeAddr, "sendETH(address,uint256)", common.Address{1}, id),
			call(predeploys.L2toL2CrossDomainMessengerAddr, "sendMessage(uint256,address,bytes)", id, common.Address{1}, []byte{}),
			{AccessList: types.AccessList{{Address: predeploys.CrossL2InboxAddr, StorageKeys: messages.EncodeAccessList([]messages.Access{m.Access()})}}},
		} {
			err := sets.CheckTransaction(901, types.NewTx(tx))
			if !apart {
				require.NoError(t, err, other)
				continue
			}
			require.ErrorContains(t, err, "chain 901 is in {901, 902}, and chain 903 in {903}")
			require.NoError(t, Sets(nil).CheckTransaction(901, types.NewTx(tx)))
			for size := range min(len(tx.Data), 36) {
				require.NoError(t, sets.CheckTransaction(901, types.NewTx(&types.DynamicFeeTx{To: tx.To, Data: tx.Data[:size]})))
			}
		}
	}
}
