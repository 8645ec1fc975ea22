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
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// pendingView makes the calls of a wallet.
type pendingView struct {
	t testing.TB
	*rpc.Client
}

func viewOf(t testing.TB, n *opNode) *pendingView {
	c := n.stack.Attach()
	t.Cleanup(c.Close)
	return &pendingView{t, c}
}

func (v *pendingView) ask(out any, method string, args ...any) {
	v.t.Helper()
	require.NoError(v.t, v.Call(out, method, args...), method)
}

// receipt looks for a transaction among the receipts of the pending block, or of the head if nothing is pending.
func (v *pendingView) receipt(hash common.Hash) map[string]any {
	v.t.Helper()
	var all []map[string]any
	v.ask(&all, "eth_getBlockReceipts", "pending")
	for _, r := range all {
		if r["transactionHash"] == hash.Hex() {
			return r
		}
	}
	return nil
}

// mined is the receipt for which wallets wait.
func (v *pendingView) mined(hash common.Hash) map[string]any {
	v.t.Helper()
	var out map[string]any
	// The node is still indexing transactions in these tests, and answers with an error for unknown ones.
	if err := v.Call(&out, "eth_getTransactionReceipt", hash); err != nil {
		require.ErrorContains(v.t, err, "indexing")
	}
	return out
}

func (v *pendingView) quantity(method string, args ...any) uint64 {
	v.t.Helper()
	var out hexutil.Big
	v.ask(&out, method, args...)
	return out.ToInt().Uint64()
}

type pendingBlock struct {
	Number       *hexutil.Big
	Hash         *common.Hash
	ParentHash   common.Hash
	Transactions []common.Hash
	GasUsed      hexutil.Uint64
	ReceiptsRoot common.Hash
}

func (v *pendingView) block() (b pendingBlock) {
	v.t.Helper()
	v.ask(&b, "eth_getBlockByNumber", "pending", false)
	return b
}

// commit does what operators do at the end of a subblock: they commit to the block so far, and
// publish it when they have agreed.
func commit(t testing.TB, s *miner.Session) (txs int, root common.Hash) {
	t.Helper()
	status, err := s.Status()
	require.NoError(t, err)
	_, root, err = s.Commitment()
	require.NoError(t, err)
	return status.TxCount, root
}

func (v *pendingView) step(name string, run func(t *testing.T)) { v.t.Helper(); step(&v.t, name, run) }

// The pending block has exactly the published transactions, and their receipts are those of the final block.
func TestPublished(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	v := viewOf(t, n)
	s := openHead(t, n)
	to := opRecipient(7)
	transfer, token, fails := opTransfer(0, 0, to), opTokenTx(1, 0, to, 3), opCall(2, 0, opFail, 60_000, []byte("why"))
	run(t, s, transfer, token, fails)
	sender := opAccounts()[0].addr

	var first int
	var root common.Hash
	v.step("nothing is pending before it is published", func(t *testing.T) {
		nothing := func() {
			t.Helper()
			require.Nil(t, v.receipt(transfer.Hash()))
			require.Zero(t, v.quantity("eth_getTransactionCount", sender, "pending"))
			require.Zero(t, v.quantity("eth_getBalance", to, "pending"))
			require.Equal(t, n.head().Number.Uint64(), v.block().Number.ToInt().Uint64())
		}
		nothing()
		require.ErrorIs(t, s.Publish(4), miner.ErrNoCut, "not committed to")
		first, root = commit(t, s)
		require.Equal(t, 4, first)
		nothing()
		require.ErrorIs(t, s.Publish(3), miner.ErrNoCut, "of another length")
	})
	require.NoError(t, s.Publish(first))
	v.step("receipts", func(t *testing.T) {
		got := v.receipt(token.Hash())
		require.Equal(t, "0x1", got["status"])
		require.Equal(t, "0x1", got["blockNumber"])
		require.Equal(t, common.Hash{}.Hex(), got["blockHash"])
		require.Equal(t, "0x2", got["transactionIndex"])
		require.Len(t, got["logs"], 1)
		require.NotNil(t, got["l1Fee"])
		require.Equal(t, "0x0", v.receipt(fails.Hash())["status"])
	})
	v.step("accounts and storage", func(t *testing.T) {
		require.EqualValues(t, 1, v.quantity("eth_getTransactionCount", sender, "pending"))
		require.Zero(t, v.quantity("eth_getTransactionCount", sender, "latest"))
		var next struct {
			Tx struct{ Nonce hexutil.Uint64 }
		}
		v.ask(&next, "eth_fillTransaction", map[string]any{"from": sender, "to": to})
		require.EqualValues(t, 1, next.Tx.Nonce, "as every method that looks for the next nonce")
		require.NotZero(t, v.quantity("eth_getBalance", to, "pending"))
		require.Zero(t, v.quantity("eth_getBalance", to, "latest"))
		var slot common.Hash
		v.ask(&slot, "eth_getStorageAt", opToken, opTokenSlot(to), "pending")
		require.Equal(t, common.BigToHash(common.Big3), slot)
	})
	v.step("a transaction that no pool has", func(t *testing.T) {
		var found map[string]any
		v.ask(&found, "eth_getTransactionByHash", token.Hash())
		require.NotNil(t, found)
		require.Nil(t, found["blockHash"])
	})
	v.step("the block", func(t *testing.T) {
		b := v.block()
		require.EqualValues(t, 1, b.Number.ToInt().Uint64())
		require.Nil(t, b.Hash)
		require.Equal(t, n.head().Hash(), b.ParentHash)
		require.Len(t, b.Transactions, first)
		require.Equal(t, root, b.ReceiptsRoot)
	})
	v.step("later transactions, when they are published too", func(t *testing.T) {
		second := opTransfer(0, 1, to)
		before := v.quantity("eth_getBalance", to, "pending")
		run(t, s, second)
		require.Nil(t, v.receipt(second.Hash()))
		count, _ := commit(t, s)
		require.Nil(t, v.receipt(second.Hash()))
		require.Equal(t, before, v.quantity("eth_getBalance", to, "pending"))
		require.NoError(t, s.Publish(count))
		require.NotNil(t, v.receipt(second.Hash()))
		require.Equal(t, 2*before, v.quantity("eth_getBalance", to, "pending"))
		require.EqualValues(t, 2, v.quantity("eth_getTransactionCount", sender, "pending"))
	})
	shown := map[common.Hash]map[string]any{}
	for _, tx := range v.block().Transactions {
		shown[tx] = v.receipt(tx)
	}

	// The final block only adds its hash.
	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	n.setHead(sealed.Block.Hash())
	require.Len(t, shown, len(sealed.Block.Transactions()))
	for _, tx := range sealed.Block.Transactions() {
		final := v.mined(tx.Hash())
		require.Equal(t, sealed.Block.Hash().Hex(), final["blockHash"])
		for _, r := range []map[string]any{final, shown[tx.Hash()]} {
			delete(r, "blockHash")
			for _, l := range r["logs"].([]any) {
				delete(l.(map[string]any), "blockHash")
			}
		}
		require.Equal(t, final, shown[tx.Hash()])
	}
	require.Equal(t, sealed.Block.Hash(), *v.block().Hash, "nothing is published on the new head")
	require.EqualValues(t, 2, n.eth.APIBackend.PublishedNonce(sender), "whether or not the pool has heard of the block")
}

// Standard methods do not report a transaction as being in a block before a block has it. The pending block
// has no hash.
func TestPublishedIsInNoBlock(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	v := viewOf(t, n)
	pooled, bundled := opTokenTx(0, 0, opRecipient(0), 3), opTokenTx(1, 0, opRecipient(0), 3)
	n.addTxs(pooled)
	s := openHead(t, n)
	run(t, s, pooled, bundled)
	publish(t, s)

	type place struct {
		BlockHash        *common.Hash
		BlockNumber      *hexutil.Uint64
		TransactionIndex *hexutil.Uint64
	}
	for i, tx := range []*types.Transaction{pooled, bundled} {
		require.Nil(t, v.mined(tx.Hash()))
		var p place
		v.ask(&p, "eth_getTransactionByHash", tx.Hash())
		require.Equal(t, place{}, p)
		var raw hexutil.Bytes
		v.ask(&raw, "eth_getRawTransactionByHash", tx.Hash())
		require.EqualValues(t, opRaw(t, tx), raw)

		// Questions about the pending block are answered with the transaction's future place.
		v.ask(&p, "eth_getTransactionByBlockNumberAndIndex", "pending", hexutil.Uint(i+1))
		require.Nil(t, p.BlockHash)
		require.EqualValues(t, 1, *p.BlockNumber)
		require.EqualValues(t, i+1, *p.TransactionIndex)
		require.Equal(t, common.Hash{}.Hex(), v.receipt(tx.Hash())["blockHash"])
	}
	var b struct {
		Hash         *common.Hash
		Transactions []place
	}
	v.ask(&b, "eth_getBlockByNumber", "pending", true)
	require.Nil(t, b.Hash)
	require.Len(t, b.Transactions, 3)
	for _, p := range b.Transactions {
		require.Nil(t, p.BlockHash)
	}
	var h struct{ Hash *common.Hash }
	v.ask(&h, "eth_getHeaderByNumber", "pending")
	require.Nil(t, h.Hash)
	v.ask(&h, "eth_getHeaderByNumber", "latest")
	require.Equal(t, n.head().Hash(), *h.Hash)

	// A proof needs a state root, which the pending block does not have: the proof is of the latest block.
	var pending, latest map[string]any
	v.ask(&pending, "eth_getProof", opAccounts()[0].addr, []string{}, "pending")
	v.ask(&latest, "eth_getProof", opAccounts()[0].addr, []string{}, "latest")
	require.NotEmpty(t, latest["accountProof"])
	require.Equal(t, latest, pending)

	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	n.setHead(sealed.Block.Hash())
	for _, tx := range []*types.Transaction{pooled, bundled} {
		require.Equal(t, sealed.Block.Hash().Hex(), v.mined(tx.Hash())["blockHash"])
	}
}

// publish has operators agree on the block so far.
func publish(t testing.TB, s *miner.Session) {
	t.Helper()
	count, _ := commit(t, s)
	require.NoError(t, s.Publish(count))
}

// eth_sendRawTransactionSync answers as soon as the operators have agreed on its transaction, or when a block has it.
func TestPublishedToWhoWaits(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	send := func(tx *types.Transaction) chan map[string]any {
		v, raw, out := viewOf(t, n), hexutil.Bytes(opRaw(t, tx)), make(chan map[string]any, 1)
		go func() {
			var r map[string]any
			if err := v.Call(&r, "eth_sendRawTransactionSync", raw, 60_000); err != nil {
				t.Error(err)
			}
			out <- r
		}()
		require.Eventually(t, func() bool { return n.eth.TxPool().Has(tx.Hash()) }, time.Minute, time.Millisecond)
		return out
	}
	s := openHead(t, n)
	early, late := opTokenTx(0, 0, opRecipient(0), 3), opTransfer(1, 0, opRecipient(0))
	first, second := send(early), send(late)
	run(t, s, opTransfer(2, 0, opRecipient(0)))
	publish(t, s) // neither is there yet
	run(t, s, early)
	publish(t, s)
	r := <-first
	require.Equal(t, early.Hash().Hex(), r["transactionHash"])
	require.Equal(t, "0x1", r["status"])
	require.Equal(t, common.Hash{}.Hex(), r["blockHash"])
	require.Len(t, r["logs"], 1)
	run(t, s, late)
	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	n.setHead(sealed.Block.Hash())
	r = <-second
	require.Equal(t, late.Hash().Hex(), r["transactionHash"])
	require.Equal(t, sealed.Block.Hash().Hex(), r["blockHash"])
}

// What another session publishes replaces all that the first one has published, even if it is shorter.
func TestPublishedAnew(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	v := viewOf(t, n)
	old := openHead(t, n)
	gone := opTransfer(0, 0, opRecipient(1))
	run(t, old, gone, opTransfer(1, 0, opRecipient(1)))
	count, _ := commit(t, old)
	require.NoError(t, old.Publish(count))
	require.NotZero(t, v.quantity("eth_getBalance", opRecipient(1), "pending"))

	anew := openHead(t, n)
	stays := opTransfer(0, 0, opRecipient(2))
	run(t, anew, stays)
	count, _ = commit(t, anew)
	require.NoError(t, anew.Publish(count))
	require.Nil(t, v.receipt(gone.Hash()))
	require.NotNil(t, v.receipt(stays.Hash()))
	require.Zero(t, v.quantity("eth_getBalance", opRecipient(1), "pending"))
	require.NotZero(t, v.quantity("eth_getBalance", opRecipient(2), "pending"))

	// What was agreed on stays pending after the end of its session.
	old.Discard()
	seal(t, anew)
	anew.Discard()
	require.NotNil(t, v.receipt(stays.Hash()))
	require.NotZero(t, v.quantity("eth_getBalance", opRecipient(2), "pending"))
}

// Readers of the pending block and the builder do not disturb each other (run with -race).
func TestPublishedWhileBuilding(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	s := openHead(t, n)
	to := opRecipient(3)
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for range 3 {
		v := viewOf(t, n)
		readers.Add(1)
		go func() {
			defer readers.Done()
			var least uint64
			for {
				have := v.quantity("eth_getTransactionCount", opAccounts()[0].addr, "pending")
				if have < least {
					t.Errorf("nonce went back from %d to %d", least, have)
				}
				least = have
				v.quantity("eth_getBalance", to, "pending")
				v.block()
				select {
				case <-stop:
					return
				default:
				}
			}
		}()
	}
	for i := range 40 {
		point, err := s.Savepoint()
		require.NoError(t, err)
		run(t, s, opTransfer(1, uint64(i), to), opTransfer(2, uint64(i), to)) // another leader's, on which there is no agreement
		commit(t, s)
		require.NoError(t, s.Rollback(point))
		run(t, s, opTransfer(0, uint64(i), to), opTransfer(1, uint64(i), to), opTransfer(2, uint64(i), to))
		count, _ := commit(t, s)
		run(t, s, opTransfer(3, uint64(i), to)) // the draft of the next subblock continues
		require.NoError(t, s.Publish(count))
	}
	// Nonces do not go back either when a block becomes the head before the pool is reset to it.
	for i := range uint64(40) {
		sealed := seal(t, s)
		require.NoError(t, sealed.Insert())
		n.setHead(sealed.Block.Hash())
		s = openHead(t, n)
		run(t, s, opTransfer(0, 40+i, to))
		count, _ := commit(t, s)
		require.NoError(t, s.Publish(count))
	}
	close(stop)
	readers.Wait()
	v := viewOf(t, n)
	require.EqualValues(t, 80, v.quantity("eth_getTransactionCount", opAccounts()[0].addr, "pending"))
	require.EqualValues(t, 40, v.quantity("eth_getTransactionCount", opAccounts()[3].addr, "pending"))
}

// TestPublishRPC publishes over the authenticated port.
func TestPublishRPC(t *testing.T) {
	t.Parallel()
	n, _ := startSessionNode(t, DefaultSessionConfig)
	c := dialAuth(t, n)
	o := c.open(n)
	tx := opTransfer(0, 0, opRecipient(0))
	c.call(nil, "engine_sessionExecute", o.ID, []hexutil.Bytes{opRaw(t, tx)}, false)
	c.fails(CodeNoCut, "2 transactions", "engine_sessionPublish", o.ID, hexutil.Uint64(2))
	c.call(nil, "engine_sessionCommitment", o.ID)
	c.fails(CodeNoCut, "transactions", "engine_sessionPublish", o.ID, hexutil.Uint64(1<<62))
	c.call(nil, "engine_sessionPublish", o.ID, hexutil.Uint64(2))
	require.NotNil(t, viewOf(t, n).receipt(tx.Hash()))
	c.call(nil, "engine_sessionDiscard", o.ID)
	c.fails(CodeUnknownSession, "unknown session", "engine_sessionPublish", o.ID, hexutil.Uint64(2))
}

// A sender whose call has timed out sends it again, wherever the transaction is by then.
func TestPublishedToWhoAsksAgain(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	v := viewOf(t, n)
	tx := opTransfer(0, 0, opRecipient(0))
	send := func(tx *types.Transaction, milliseconds int) (r map[string]any, err error) {
		err = v.Call(&r, "eth_sendRawTransactionSync", hexutil.Bytes(opRaw(t, tx)), milliseconds)
		return r, err
	}
	for range 2 {
		_, err := send(tx, 1)
		require.ErrorContains(t, err, "wasn't processed in")
	}
	s := openHead(t, n)
	run(t, s, tx)
	publish(t, s)
	r, err := send(tx, 60_000)
	require.NoError(t, err)
	require.Equal(t, tx.Hash().Hex(), r["transactionHash"])

	sealed := seal(t, s)
	require.NoError(t, sealed.Insert())
	n.setHead(sealed.Block.Hash())
	require.NoError(t, n.eth.TxPool().Sync())
	r, err = send(tx, 60_000)
	require.NoError(t, err)
	require.Equal(t, sealed.Block.Hash().Hex(), r["blockHash"])

	_, err = send(opTransfer(0, 0, opRecipient(1)), 60_000)
	require.ErrorContains(t, err, "nonce too low", "another transaction with its nonce")
}
