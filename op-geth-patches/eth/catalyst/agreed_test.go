// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package catalyst

import (
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"
)

// add sends one transaction to the node's pool, as users do.
func (n *opNode) add(tx *types.Transaction) error {
	return n.eth.TxPool().Add([]*types.Transaction{tx}, true)[0]
}

// opDelegation has the account of the given key run the echo contract's code. The sender pays.
func opDelegation(t testing.TB, sender, key int, nonce uint64) *types.Transaction {
	t.Helper()
	chain := uint256.MustFromBig(opConfig.ChainID)
	auth, err := types.SignSetCode(opAccounts()[key].key, types.SetCodeAuthorization{ChainID: *chain, Address: opEcho, Nonce: nonce})
	require.NoError(t, err)
	return types.MustSignNewTx(opAccounts()[sender].key, opSigner, &types.SetCodeTx{
		ChainID: chain, GasTipCap: uint256.NewInt(100), GasFeeCap: uint256.NewInt(1e9), Gas: 100_000,
		To: opEcho, AuthList: []types.SetCodeAuthorization{auth},
	})
}

// The pool refuses transactions that can never be in a block because the operators have agreed on others. It does
// so from the first subblock until it is reset to the block.
func TestPublishedPool(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	v := viewOf(t, n)
	bump := func(from int, nonce uint64) *types.Transaction { // pays enough to take any other's place
		return types.MustSignNewTx(opAccounts()[from].key, opSigner, &types.DynamicFeeTx{
			ChainID: opConfig.ChainID, Nonce: nonce, To: &common.Address{1}, Gas: 21_000, GasTipCap: big.NewInt(1e6), GasFeeCap: big.NewInt(2e9),
		})
	}
	deposit := types.NewTx(&types.DepositTx{From: opAccounts()[2].addr, To: &common.Address{2}, Value: new(big.Int), Gas: 50_000})

	pooled := opTransfer(0, 0, opRecipient(0))
	n.addTxs(pooled, opTransfer(0, 1, opRecipient(0)), opTransfer(1, 0, opRecipient(0)))
	s, _ := openSessionOn(t, n, n.head(), n.attrs(n.head(), deposit))
	bundled := opTransfer(3, 0, opRecipient(1))
	run(t, s, pooled, opTransfer(1, 0, opRecipient(1)), bundled, opDelegation(t, 6, 5, 0), opDelegation(t, 7, 8, 3))
	commit(t, s)
	require.NoError(t, n.add(bump(4, 0)), "nothing is agreed on")

	overtaken := func(when string) {
		t.Helper()
		for from, why := range []string{"the pool's own", "a bundle's in place of the pool's", "a deposit", "a bundle's", "", "an authorization"} {
			if why != "" {
				require.ErrorIs(t, n.add(bump(from, 0)), core.ErrNonceTooLow, "%s: %s has the nonce", when, why)
			}
		}
		var hash common.Hash
		require.ErrorContains(t, v.Call(&hash, "eth_sendRawTransaction", hexutil.Bytes(opRaw(t, bump(0, 0)))), "nonce too low", when)
	}
	publish(t, s)
	overtaken("published")
	require.ErrorIs(t, n.add(pooled), txpool.ErrAlreadyKnown)
	require.NoError(t, n.add(bundled), "it is what is agreed on")
	require.NoError(t, n.add(bump(0, 1)), "a replacement of what is not agreed on")
	require.NoError(t, n.add(bump(8, 0)), "the authorization had no effect")

	// The pool also refuses them between the last subblock and the new head, and until it is reset to that.
	run(t, s, opTransfer(9, 0, opRecipient(1)))
	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	overtaken("stored")
	require.ErrorIs(t, n.add(bump(9, 0)), core.ErrNonceTooLow)
	require.EqualValues(t, 1, v.quantity("eth_getTransactionCount", opAccounts()[9].addr, "pending"))
	n.setHead(sealed.Block.Hash())
	overtaken("the head")
	require.ErrorIs(t, n.add(bump(9, 0)), core.ErrNonceTooLow)
}

// The agreement counts for the pool after its session has ended, until another agreement replaces it.
func TestPublishedPoolSessionEnds(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	s := openHead(t, n)
	run(t, s, opTransfer(0, 0, opRecipient(0)))
	publish(t, s)
	other := opTransfer(0, 0, opRecipient(1))
	require.ErrorIs(t, n.add(other), core.ErrNonceTooLow)
	s.Discard()
	require.ErrorIs(t, n.add(other), core.ErrNonceTooLow)
	s = openHead(t, n)
	run(t, s, opTransfer(1, 0, opRecipient(0)))
	publish(t, s)
	require.NoError(t, n.add(other))
}

// An account with code may have one transaction in flight. A transaction on which the operators have agreed does
// not count.
func TestPublishedPoolDelegated(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	s := openHead(t, n)
	run(t, s, opDelegation(t, 1, 0, 0))
	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	n.setHead(sealed.Block.Hash())
	require.Eventually(t, func() bool { return n.eth.TxPool().AtHead(sealed.Block.Hash()) }, time.Minute, time.Millisecond)

	transfer := func(nonce uint64) *types.Transaction { return opTransfer(0, nonce, opRecipient(0)) }
	require.NoError(t, n.add(transfer(1)))
	require.ErrorIs(t, n.add(transfer(2)), txpool.ErrInflightTxLimitReached)
	s = openHead(t, n)
	run(t, s, transfer(1))
	publish(t, s)
	require.NoError(t, n.add(transfer(2)))
	require.ErrorIs(t, n.add(transfer(3)), txpool.ErrInflightTxLimitReached)
}

// What an agreed transaction has brought can be spent at once, and no more than that.
func TestPublishedEther(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	const payment = params.Ether / 10
	payee := func(i byte) (common.Address, func(nonce uint64, wei int64) *types.Transaction) {
		key := crypto.ToECDSAUnsafe(crypto.Keccak256([]byte{'p', i}))
		return crypto.PubkeyToAddress(key.PublicKey), func(nonce uint64, wei int64) *types.Transaction {
			return types.MustSignNewTx(key, opSigner, &types.DynamicFeeTx{
				ChainID: opConfig.ChainID, Nonce: nonce, To: &common.Address{1}, Value: big.NewInt(wei), Gas: 21_000, GasTipCap: big.NewInt(100), GasFeeCap: big.NewInt(1e9),
			})
		}
	}
	pay := func(nonce uint64, to common.Address) *types.Transaction {
		return opTx(0, types.DynamicFeeTx{Nonce: nonce, To: &to, Value: big.NewInt(payment), Gas: 21_000})
	}
	pending := func(tx *types.Transaction) bool {
		require.NoError(t, n.eth.TxPool().Sync()) // a reset, which reads the state again
		return n.eth.TxPool().Status(tx.Hash()) == txpool.TxStatusPending
	}
	alice, byAlice := payee(0)
	bob, byBob := payee(1)
	first, second := byAlice(0, payment*9/10), byAlice(1, payment*9/10)

	s := openHead(t, n)
	run(t, s, pay(0, alice))
	commit(t, s)
	require.ErrorIs(t, n.add(first), core.ErrInsufficientFunds, "nothing is agreed on")
	publish(t, s)
	require.ErrorIs(t, n.add(byAlice(0, payment)), core.ErrInsufficientFunds, "with its fee it is too much")
	require.NoError(t, n.add(first))
	require.True(t, pending(first))
	require.ErrorIs(t, n.add(second), core.ErrInsufficientFunds, "the payment is spent")

	run(t, s, first, pay(1, alice))
	publish(t, s)
	require.NoError(t, n.add(second), "the first, which the pool still has, is paid for")
	require.True(t, pending(second))
	require.ErrorIs(t, n.add(byAlice(2, payment*9/10)), core.ErrInsufficientFunds)

	// Another agreement takes the payments back.
	s.Discard()
	s = openHead(t, n)
	publish(t, s)
	require.False(t, pending(first))

	// The last subblock is not published: its block is stored, and then becomes the head.
	run(t, s, pay(0, bob))
	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	require.NoError(t, n.add(byBob(0, payment/4)))
	n.setHead(sealed.Block.Hash())
	require.NoError(t, n.add(byBob(1, payment/4)))
	require.True(t, pending(byBob(1, payment/4)))
}
