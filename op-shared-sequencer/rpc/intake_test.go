package rpc

import (
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

func TestLargeBundlesNeedAllowanceOrCredit(t *testing.T) {
	const size = 100 << 10
	still := func() time.Time { return time.Unix(1, 0) }
	book := credit.NewBook(still)
	e := serve(t, Config{SlotSeconds: 1, Credit: book, Now: still}, bundlepool.DefaultConfig(chainA))
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	nonce := uint64(0)
	send := func(bytes int) error {
		nonce++
		raw, err := types.MustSignNewTx(key, types.LatestSignerForChainID(chainA.ID().ToBig()), &types.DynamicFeeTx{
			Nonce: nonce, Gas: 2_000_000, To: &common.Address{1}, GasFeeCap: big.NewInt(1e9), Data: make([]byte, bytes),
		}).MarshalBinary()
		require.NoError(t, err)
		_, err = e.client.SendBundle(t.Context(), args(Transaction(chainA, raw)))
		return err
	}
	for range (512 << 10) / size {
		require.NoError(t, send(size))
	}
	nonce--
	require.NoError(t, send(size), "the last one again")
	require.Equal(t, CodePoolFull, ErrorCode(send(size)))
	require.NoError(t, send(0))

	book.Earn(credit.Work{crypto.PubkeyToAddress(key.PublicKey): size * 3 / 2})
	require.NoError(t, send(size))
	require.ErrorContains(t, send(size), "credit does not cover")
}
