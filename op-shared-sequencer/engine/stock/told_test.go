package stock

import (
	"encoding/json"
	"math/big"
	"testing"

	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// The sender that the client gives is not recovered again, for signers of the same chain.
func TestToldSender(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	tx := types.MustSignNewTx(key, types.LatestSignerForChainID(big.NewInt(901)), &types.DynamicFeeTx{ChainID: big.NewInt(901), Gas: 21000, To: &common.Address{1}})
	text, err := tx.MarshalJSON()
	require.NoError(t, err)
	var members map[string]any
	require.NoError(t, json.Unmarshal(text, &members))
	given := common.Address{7}
	for _, from := range []any{nil, given} {
		members["from"] = from
		text, err = json.Marshal(members)
		require.NoError(t, err)
		var got told
		require.NoError(t, json.Unmarshal(text, &got))
		require.Equal(t, tx.Hash(), got.Hash())
		want := crypto.PubkeyToAddress(key.PublicKey)
		if from != nil {
			want = given
		}
		sender, err := types.Sender(types.LatestSignerForChainID(big.NewInt(901)), got.Transaction)
		require.NoError(t, err)
		require.Equal(t, want, sender)
		_, err = types.Sender(types.LatestSignerForChainID(big.NewInt(902)), got.Transaction)
		require.ErrorIs(t, err, types.ErrInvalidChainId)
	}
}

func TestToldTransactionsOfEveryType(t *testing.T) {
	key, err := crypto.ToECDSA(common.Hash{7}.Bytes())
	require.NoError(t, err)
	id := big.NewInt(901)
	rapid.Check(t, func(t *rapid.T) {
		number := func() uint64 { return rapid.Uint64().Draw(t, "number") }
		wei := func() *big.Int { return new(big.Int).SetBytes(rapid.SliceOfN(rapid.Byte(), 0, 32).Draw(t, "wei")) }
		to := rapid.SampledFrom([]*common.Address{nil, {}, {1}}).Draw(t, "to")
		data := rapid.SliceOf(rapid.Byte()).Draw(t, "data")
		list := types.AccessList{{StorageKeys: []common.Hash{}}, {Address: common.Address{2}, StorageKeys: []common.Hash{{}, {3}}}}[:number()%3]
		for inner, quick := range map[types.TxData]bool{
			&types.LegacyTx{Nonce: number(), Gas: number(), GasPrice: wei(), To: to, Value: wei(), Data: data}:                                                       true,
			&types.DynamicFeeTx{ChainID: id, Nonce: number(), Gas: number(), GasFeeCap: wei(), GasTipCap: wei(), To: to, Value: wei(), Data: data, AccessList: list}: true,
			&types.AccessListTx{ChainID: id, GasPrice: wei(), To: to, Data: data, AccessList: list}:                                                                  false,
			&types.SetCodeTx{ChainID: uint256.NewInt(901), Data: data, AuthList: []types.SetCodeAuthorization{{Nonce: number()}}}:                                    false,
		} {
			tx := types.MustSignNewTx(key, types.LatestSignerForChainID(id), inner)
			text, err := tx.MarshalJSON()
			require.NoError(t, err)
			var got told
			require.NoError(t, got.UnmarshalJSON(text))
			require.Equal(t, tx.Hash(), got.Hash())
			var m members
			require.NoError(t, json.Unmarshal(text, &m))
			require.Equal(t, quick, m.transaction().Hash() == tx.Hash())
		}
	})
}
