package ethrpc

import (
	"encoding/json"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
)

func TestUnsignedHasNoSignature(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	authorization, err := types.SignSetCode(key, types.SetCodeAuthorization{Address: common.Address{1}})
	require.NoError(t, err)
	for _, data := range []types.TxData{
		&types.LegacyTx{Nonce: 3}, &types.DynamicFeeTx{Nonce: 3}, &types.SetCodeTx{Nonce: 3, AuthList: []types.SetCodeAuthorization{authorization}},
	} {
		tx := types.MustSignNewTx(key, types.LatestSignerForChainID(big.NewInt(901)), data)
		shown, err := Unsigned(common.Address{2}, tx)
		require.NoError(t, err)
		require.Contains(t, string(shown), tx.Hash().Hex())
		_, r, s := tx.RawSignatureValues()
		for _, part := range []*big.Int{r, s, authorization.R.ToBig(), authorization.S.ToBig()} {
			require.NotContains(t, string(shown), part.Text(16))
		}
		var read types.Transaction
		require.NoError(t, json.Unmarshal(shown, &read), "ethclient must still decode it")
		require.EqualValues(t, 3, read.Nonce())
	}
}
