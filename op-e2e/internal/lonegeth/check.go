package lonegeth

import (
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

// Client is op-geth's public RPC.
func (g *Geth) Client() *ethclient.Client { return ethclient.NewClient(g.public) }

// Check fails the test unless op-geth serves the chain: its head, the state there and the logs of all writes. Of every nth
// block it checks the transactions and receipts too, and the state if op-geth serves it.
func (g *Geth) Check(c *Chain, nth uint64) {
	g.t.Helper()
	head, err := g.header("latest")
	require.NoError(g.t, err)
	require.Equal(g.t, c.Head(), head.Number.Uint64(), "the head")
	require.Equal(g.t, g.hash(c, c.Head()), head.Hash(), "the head")
	g.awaitIndexes(c)
	for i := range slots {
		require.True(g.t, g.checkSlot(c, slotKey(i), c.Head()), "the head has no state")
		g.checkLogs(c, slotKey(i))
	}
	for number := uint64(1); number <= c.Head(); number += nth {
		g.checkBlock(c, number)
		g.ServesState(c, number)
	}
}

// ServesState says whether op-geth has the state of a block. It fails the test if that state is wrong.
func (g *Geth) ServesState(c *Chain, number uint64) bool {
	g.t.Helper()
	written := g.checkSlot(c, c.block(number).slot, number)
	other := g.checkSlot(c, slotKey(int(number%slots)), number)
	return written && other
}

func (g *Geth) checkSlot(c *Chain, slot common.Hash, number uint64) (served bool) {
	g.t.Helper()
	var value common.Hash
	if g.call(&value, "eth_getStorageAt", contract, slot, hexutil.Uint64(number)) != nil {
		return false
	}
	require.Equal(g.t, c.storage(slot, number), value, "slot %s in block %d", slot, number)
	return true
}

// awaitIndexes waits for those of transactions and of logs. Without the latter, op-geth would search the receipts.
func (g *Geth) awaitIndexes(c *Chain) {
	g.t.Helper()
	wait.Until(g.t, func() bool {
		index := g.LogIndex()
		return index.HeadIndexed && index.BlocksFirst == 0 && index.BlocksAfterLast == c.Head()+1
	}, "the log index does not reach the head")
	wait.Until(g.t, func() bool {
		err := g.call(nil, "eth_getTransactionByHash", common.Hash{})
		if err != nil {
			require.ErrorContains(g.t, err, "indexing is in progress")
		}
		return err == nil
	}, "the index of transactions is not complete")
}

func (g *Geth) checkLogs(c *Chain, slot common.Hash) {
	g.t.Helper()
	type write struct {
		Number       uint64
		Block, Value common.Hash
	}
	var want, got []write
	for i, b := range c.blocks {
		if b.slot == slot {
			want = append(want, write{uint64(i + 1), b.hash, b.value})
		}
	}
	logs, err := g.Client().FilterLogs(g.ctx, ethereum.FilterQuery{Addresses: []common.Address{contract}, Topics: [][]common.Hash{{slot}}})
	require.NoError(g.t, err)
	for _, l := range logs {
		got = append(got, write{l.BlockNumber, l.BlockHash, l.Topics[1]})
	}
	require.Equal(g.t, want, got, "the logs of slot %s", slot)
}

func (g *Geth) checkBlock(c *Chain, number uint64) {
	g.t.Helper()
	want, client := c.block(number), g.Client()
	got, err := client.BlockByNumber(g.ctx, new(big.Int).SetUint64(number))
	require.NoError(g.t, err, "block %d", number)
	require.Equal(g.t, want.hash, got.Hash(), "block %d", number)
	require.Len(g.t, got.Transactions(), len(want.transactions()), "block %d", number)
	for i, tx := range want.transactions() {
		require.Equal(g.t, tx.Hash(), got.Transactions()[i].Hash(), "transaction %d of block %d", i, number)
		var found struct{ BlockHash common.Hash }
		require.NoError(g.t, g.call(&found, "eth_getTransactionByHash", tx.Hash()))
		require.Equal(g.t, want.hash, found.BlockHash, "transaction %d of block %d, by its hash", i, number)
	}
	receipt, err := client.TransactionReceipt(g.ctx, want.write().Hash())
	require.NoError(g.t, err, "the receipt of block %d", number)
	require.Equal(g.t, types.ReceiptStatusSuccessful, receipt.Status, "the receipt of block %d", number)
	require.Len(g.t, receipt.Logs, 1+fillers, "the receipt of block %d", number)
	require.Equal(g.t, []common.Hash{want.slot, want.value}, receipt.Logs[0].Topics, "the receipt of block %d", number)
}

// Frozen is how many blocks the freezer has, with the genesis. op-geth moves finalized ones there at its start, and each minute.
func (g *Geth) Frozen() (count uint64) {
	g.t.Helper()
	require.NoError(g.t, g.call(&count, "debug_dbAncients"))
	return count
}

// LogIndex is what the database says of the log index.
func (g *Geth) LogIndex() (index rawdb.FilterMapsRange) {
	g.t.Helper()
	var stored hexutil.Bytes
	err := g.call(&stored, "debug_dbGet", hexutil.Encode([]byte("fm-R")))
	if err != nil && strings.Contains(err.Error(), "not found") {
		return index
	}
	require.NoError(g.t, err)
	require.NoError(g.t, rlp.DecodeBytes(stored, &index))
	return index
}
