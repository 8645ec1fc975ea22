package stock

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// A wrong sender, which has no ether, shows where a session has it from.
func TestSenderIsRecoveredOnce(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	b := newBench(t, chain, startClient(t, chain))
	include := func(tx *types.Transaction, from common.Address) error {
		_, err := types.Sender(&knownSender{tx.ChainId(), from}, tx)
		require.NoError(t, err)
		b.ReadAhead(t.Context(), []*types.Transaction{tx})
		raw, err := tx.MarshalBinary()
		require.NoError(t, err)
		res, err := b.run(nil).Include(t.Context(), raw)
		require.NoError(t, err)
		return res.Err
	}
	tx := new(types.Transaction)
	require.NoError(t, tx.UnmarshalBinary(chain.Transfer(0, 0, depositor)))
	require.ErrorContains(t, include(tx, common.Address{7}), core.ErrInsufficientFunds.Error())

	signature := append(common.Hash{1}.Bytes(), common.FromHex("d1b54a32d192ed039e3779b97f4a7c15c2b2ae3d27d4eb4f85ebca6b165667e901")...)
	probe, err := tx.WithSignature(b.mirror.signer, signature)
	require.NoError(t, err)
	require.True(t, miner.IsProbe(probe))
	require.ErrorContains(t, include(probe, common.Address{7}), types.ErrInvalidSig.Error())
}
