package synccall_test

import (
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var errSeparate = errors.New("the lockboxes are separate")

// sendETHTo is the bridge's input for an account on chain B.
func sendETHTo(to common.Address) []byte {
	return must(w3.MustNewFunc("sendETH(address,uint256)", "").EncodeArgs(to, wide(chainB)))
}

func TestEtherBetweenSeparateLockboxes(t *testing.T) {
	n := newNode(t, 1)
	there := func() uint64 { return must(n.rollups[chainB].client.BalanceAt(n.ctx, counter, nil)).Uint64() }
	pays := order{from: wallets[0], to: intent.ProxyOfV2(chainB, counter), work: 1, value: wide(5), gas: 900_000, tip: gwei(1)}.signed(chainA)
	sends := types.MustSignNewTx(wallets[1].Key, types.LatestSignerForChainID(wide(chainA)), &types.DynamicFeeTx{
		To: &predeploys.SuperchainETHBridgeAddr, Value: wide(5), Gas: 900_000, GasTipCap: gwei(1), GasFeeCap: gwei(2),
		Data: sendETHTo(counter),
	})
	sendsByContract := order{from: wallets[2], to: bridges, value: wide(5), gas: 900_000, tip: gwei(1)}.signed(chainA)
	sketched := order{from: wallets[5], to: *pays.To(), work: 1, value: wide(2), gas: 900_000, tip: gwei(1)}.signed(chainA)
	require.NoError(t, n.send(sketched), "before the hold, so that the leader has its sketch")

	n.etherHeld.Store(true)
	for _, tx := range []*types.Transaction{pays, sends, sendsByContract} {
		require.ErrorContains(t, n.send(tx), "it bridges ether, and the lockboxes are separate", "to %s", tx.To())
	}
	others := []*types.Transaction{
		order{from: wallets[3], to: counts, gas: 900_000, tip: gwei(1)}.signed(chainA),
		order{from: wallets[4], to: staysPut, value: wide(5), gas: 900_000, tip: gwei(1)}.signed(chainA),
	}
	for _, tx := range others {
		require.NoError(t, n.send(tx))
	}
	n.busy.Store(true) // so this gateway does not see the ether, like that of an earlier release
	require.NoError(t, n.send(pays))
	n.busy.Store(false)
	for range 3 {
		n.block()
	}
	for _, tx := range others {
		require.Equal(t, types.ReceiptStatusSuccessful, n.receipt(tx).Status)
	}
	require.Nil(t, n.receipt(pays))
	require.Nil(t, n.receipt(sketched))
	require.Zero(t, there())
	require.Contains(t, n.pool.WalletTxByHash(n.rollups[chainA].ID, pays.Hash()).Reason, errSeparate.Error())

	n.etherHeld.Store(false)
	require.NoError(t, errors.Join(n.send(sends), n.send(sendsByContract)))
	for range 20 {
		n.block()
	}
	for _, tx := range []*types.Transaction{pays, sketched, sends, sendsByContract} {
		require.Equal(t, types.ReceiptStatusSuccessful, n.receipt(tx).Status)
	}
	require.EqualValues(t, 5+2, there())
}

// Both outlast their first bundles. The second one proves remote only when its gap is filled, and must not run alone then.
func TestGapIsFilledLate(t *testing.T) {
	testflags.Long(t)
	n := newNode(t, 1)
	transfer := func(from enginetest.Account, nonce, gas uint64) *types.Transaction {
		return order{from: from, nonce: nonce, to: common.Address{0xee}, value: common.Big1, gas: gas, tip: gwei(1)}.signed(chainA)
	}
	padded := transfer(wallets[0], 1, params.TxGas*3/2)
	redeem := order{from: wallets[1], nonce: 1, to: redeems, work: 2, gas: 900_000, tip: gwei(1)}.signed(chainA)
	require.NoError(t, errors.Join(n.send(padded), n.send(redeem)))
	for range 600 {
		n.seal()
		n.served.MeasureWaiting()
	}
	require.NoError(t, n.send(transfer(wallets[0], 0, params.TxGas)))
	require.NoError(t, n.send(order{from: wallets[1], to: redeems, work: 3, gas: 900_000, tip: gwei(1)}.signed(chainA)))
	for range 5 {
		n.block()
	}
	for _, tx := range []*types.Transaction{padded, redeem} {
		require.Equal(t, types.ReceiptStatusSuccessful, must(n.gateway.TransactionReceipt(n.ctx, tx.Hash())).Status)
	}
	require.Equal(t, common.BigToHash(common.Big1).Bytes(), must(n.rollups[chainB].client.StorageAt(n.ctx, counter, common.Hash{}, nil)))
}
