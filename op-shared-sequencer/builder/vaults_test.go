package builder_test

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func transfer(user int, chain chainID, nonce uint64, to common.Address, wei int64) []byte {
	return enginefake.Sign(users[user], chain, &types.DynamicFeeTx{Nonce: nonce, To: &to, Value: big.NewInt(wei), Gas: params.TxGas})
}

// Chain A's block holds 20 transfers, its owner asks for a tip of 5 wei, and 30 wallets tip 10. User 1 owns chain B, and so its vault.
func TestRoomIsPaidToTheChainThatGivesIt(t *testing.T) {
	w, waiting := newWorld(t, chainA, chainB), new(list)
	vaultOfB := common.Address{8}
	w.block(chainA).FeeRecipient, w.block(chainB).FeeRecipient, w.block(chainA).Stretch = vault, vaultOfB, true
	w.engines[chainA].SetPolicy(enginefake.Policy{DA: 2000, MinTip: 5})
	for nonce := range uint64(30) {
		w.engines[chainA].AddToPool(toVault(0, chainA, nonce, 10, 0))
		waiting.add(bundle(item(chainA, toVault(1, chainA, nonce, 0, 0)), item(chainB, transfer(1, chainB, nonce, vaultOfB, 11*21_000))))
	}
	require.NoError(t, w.build(bg, waiting, newLeaping()))
	require.LessOrEqual(t, w.executed(), 10, "bundles that pay chain A nothing have more than their share of its block")
}

// The vault is an account here, so that a transaction can stand for FeeVault.withdraw to a recipient on L2.
func TestAuctionCountsWhatTheVaultKeeps(t *testing.T) {
	own, wanted := address(users[4]), item(chainA, log1(0, chainA, 0))
	round := bundle(wanted,
		item(chainA, transfer(1, chainA, 0, own, 600)), item(chainA, transfer(4, chainA, 0, address(users[1]), 600)),
		item(chainA, transfer(1, chainA, 1, own, 600)), item(chainA, transfer(4, chainA, 1, address(users[1]), 600)))
	honest := bundle(wanted, item(chainA, transfer(2, chainA, 0, own, 1000)))
	w, bl, clk := auctioned(t, new(list).add(honest, round))
	w.block(chainA).FeeRecipient = own
	bl.BundleOrder = builder.Auction
	order, err := bl.Build(bg, w.task(slotTimes(clk.Now())))
	require.NoError(t, err)
	for _, b := range order.Bundles {
		if b.Outcome.Kind == bundlepool.Execute {
			require.Equal(t, honest.Hash(), b.Hash, "a bundle that leaves nothing in the vault has beaten one that pays 1,000 wei")
		}
	}
}

// User 1 owns chain B, and so its vault.
func TestAuctionIsPaidToTheChainThatHoldsIt(t *testing.T) {
	wanted, vaultOfB := item(chainA, log1(0, chainA, 0)), common.Address{8}
	owners := bundle(wanted, item(chainA, transfer(1, chainA, 0, vault, 999)), item(chainB, transfer(1, chainB, 0, vaultOfB, 100_000)))
	honest := bundle(wanted, item(chainA, transfer(2, chainA, 0, vault, 1000)))
	for version, want := range map[uint64]*sequence.Bundle{protocol.V3: owners, protocol.V4: honest} {
		w, bl, clk := auctioned(t, new(list).add(owners, honest))
		w.block(chainB).FeeRecipient = vaultOfB
		task := w.task(slotTimes(clk.Now()))
		task.Version = version
		order, err := bl.Build(bg, task)
		require.NoError(t, err)
		require.Equal(t, want.Hash(), order.Steps[0].Bundle, "version %d", version)
	}
}
