package bench

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/runtime"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
)

// The deposits give exactly the holders their balances, within their gas, and other callers reach the token.
func TestHeldToken(t *testing.T) {
	db, err := state.New(types.EmptyRootHash, state.NewDatabaseForTesting())
	require.NoError(t, err)
	token := common.Address{0x70}
	// It returns the slot that its input names, and reverts if that is empty.
	db.SetCode(token, common.FromHex("5f3554805f52600c575f5ffd5b60205ff3"), tracing.CodeChangeUnspecified)

	const holders = 2 * holdersPerIssue
	for _, block := range issueBlocks(token, holders, nil) {
		for _, tx := range block {
			cfg := &runtime.Config{State: db, Origin: tx.From, GasLimit: tx.Gas - 60_000}
			if tx.To == nil {
				_, _, _, err = runtime.Create(tx.Data, cfg)
			} else {
				_, _, err = runtime.Call(*tx.To, tx.Data, cfg)
			}
			require.NoError(t, err)
		}
	}
	for i := -1; i <= holders; i++ {
		key := crypto.Keccak256(holder(i).Bytes(), common.FromHex("000000000000000087a211a2"))
		got, _, err := runtime.Call(heldToken, key, &runtime.Config{State: db})
		if i < 0 || i == holders {
			require.ErrorIs(t, err, vm.ErrExecutionReverted)
			continue
		}
		require.NoError(t, err)
		require.EqualValues(t, holderBalance, new(big.Int).SetBytes(got).Int64(), "holder %d", i)
	}
}
