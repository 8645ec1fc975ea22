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

package filters

import (
	"context"
	"fmt"
	"math/big"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/consensus/ethash"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/filtermaps"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/event"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/ethereum/go-ethereum/triedb"
	"github.com/stretchr/testify/require"
)

var emitter = common.Address{1}

// largeLogs have a megabyte of JSON each.
func largeLogs(count int, block byte) (logs []*types.Log) {
	for range count {
		logs = append(logs, &types.Log{Address: emitter, Topics: []common.Hash{}, Data: make([]byte, 1<<19), BlockHash: common.Hash{block}})
	}
	return logs
}

func serveFilters(t *testing.T, sys *FilterSystem) *rpc.Server {
	server := rpc.NewServer()
	t.Cleanup(server.Stop)
	require.NoError(t, server.RegisterName("eth", NewFilterAPI(sys)))
	return server
}

func TestWideSearchNamesARangeThatFits(t *testing.T) {
	db := rawdb.NewMemoryDatabase()
	backend, sys := newTestFilterSystem(db, Config{})
	genesis := &core.Genesis{Config: params.TestChainConfig, BaseFee: big.NewInt(params.InitialBaseFee)}
	megabytes := []int{4, 4, 4, 12, 1}
	_, blocks, receipts := core.GenerateChainWithGenesis(genesis, ethash.NewFaker(), len(megabytes), func(i int, gen *core.BlockGen) {
		receipt := &types.Receipt{Logs: largeLogs(megabytes[i], 0)}
		receipt.Bloom = types.CreateBloom(receipt)
		gen.AddUncheckedReceipt(receipt)
		gen.AddUncheckedTx(types.NewTransaction(uint64(i), emitter, nil, 0, gen.BaseFee(), nil))
	})
	genesis.MustCommit(db, triedb.NewDatabase(db, triedb.HashDefaults))
	for i, block := range blocks {
		rawdb.WriteBlock(db, block)
		rawdb.WriteCanonicalHash(db, block.Hash(), block.NumberU64())
		rawdb.WriteHeadBlockHash(db, block.Hash())
		rawdb.WriteReceipts(db, block.Hash(), block.NumberU64(), receipts[i])
	}
	backend.startFilterMaps(0, false, filtermaps.DefaultParams)
	defer backend.stopFilterMaps()
	server := serveFilters(t, sys)
	port := httptest.NewServer(server)
	defer port.Close()
	stranger, err := rpc.Dial(port.URL)
	require.NoError(t, err)

	for search, addresses := range map[string][]common.Address{"by the index": {emitter}, "block by block": nil} {
		between := func(first, last hexutil.Uint64) map[string]any {
			return map[string]any{"fromBlock": first, "toBlock": last, "address": addresses}
		}
		var logs []struct{}
		err := stranger.Call(&logs, "eth_getLogs", between(1, 5))
		require.EqualError(t, err, "query exceeds max results: the logs have more than 10 MiB. Try with this block range [0x1, 0x2]", search)
		require.Equal(t, -32602, err.(rpc.Error).ErrorCode(), search)
		require.NoError(t, stranger.Call(&logs, "eth_getLogs", between(1, 2)), search)
		require.Len(t, logs, 8, search)

		var filter string
		require.NoError(t, stranger.Call(&filter, "eth_newFilter", between(4, 5)))
		require.ErrorContains(t, stranger.Call(&logs, "eth_getFilterLogs", filter), "[0x4, 0x4]", search)
		require.NoError(t, stranger.Call(&logs, "eth_getLogs", between(4, 4)), search)
		require.Len(t, logs, 12, "one block has no limit")
	}
	var logs []struct{}
	require.NoError(t, rpc.DialInProc(server).Call(&logs, "eth_getLogs", map[string]any{"fromBlock": "0x1", "toBlock": "0x3"}), "nor has IPC")
}

// feedBackend can end its event loop, as a bubble needs.
type feedBackend struct {
	*testBackend
	subscriptions event.SubscriptionScope
}

func (b *feedBackend) SubscribeChainEvent(ch chan<- core.ChainEvent) event.Subscription {
	return b.subscriptions.Track(b.chainFeed.Subscribe(ch))
}

func (b *feedBackend) CurrentHeader() *types.Header { return &types.Header{Number: new(big.Int)} }

// inBubble runs a test that has to remove its filters and subscriptions.
func inBubble(t *testing.T, test func(*testing.T, *feedBackend, *FilterAPI)) {
	synctest.Test(t, func(t *testing.T) {
		backend := &feedBackend{testBackend: &testBackend{db: rawdb.NewMemoryDatabase()}}
		defer backend.subscriptions.Close()
		api := NewFilterAPI(NewFilterSystem(backend, Config{}))
		test(t, backend, api)
		synctest.Wait()
		for id := range api.filters {
			api.UninstallFilter(id)
			synctest.Wait()
		}
	})
}

func TestPollsTakeLargeChangesBlockByBlock(t *testing.T) {
	inBubble(t, func(t *testing.T, backend *feedBackend, api *FilterAPI) {
		filter, err := api.NewFilter(FilterCriteria{})
		require.NoError(t, err)
		for block, megabytes := range []int{4, 4, 4, 12, 1} {
			backend.logsFeed.Send(largeLogs(megabytes, byte(block)))
		}
		synctest.Wait()
		for _, want := range []int{8, 4, 12, 1, 0} {
			changes, err := api.GetFilterChanges(filter)
			require.NoError(t, err)
			require.Equal(t, want, len(changes.([]*types.Log)))
		}
	})
}

func TestAbandonedFiltersMakeWay(t *testing.T) {
	inBubble(t, func(t *testing.T, backend *feedBackend, api *FilterAPI) {
		const filters, blocks, perBlock = 50, 20, 25_000 // 200 MB of pointers
		for range filters {
			api.NewFilter(FilterCriteria{})
		}
		polled, _ := api.NewFilter(FilterCriteria{})
		logs, log := make([]*types.Log, perBlock), new(types.Log)
		for i := range logs {
			logs[i] = log
		}
		for range blocks {
			backend.logsFeed.Send(logs)
			synctest.Wait()
			changes, err := api.GetFilterChanges(polled)
			require.NoError(t, err)
			require.Equal(t, perBlock, len(changes.([]*types.Log)))
		}
		kept := 0
		for _, f := range api.filters {
			kept += pointerSize * cap(f.logs)
		}
		require.LessOrEqual(t, kept, maxFiltersSize+sweepAfter)
	})
}

// stuckConn is a subscriber that reads nothing while it is stuck, and whose connection never times out.
type stuckConn struct{ net.Conn }

func (stuckConn) SetWriteDeadline(time.Time) error { return nil }

func TestChainWaitsForNoSubscriber(t *testing.T) {
	tx := types.NewTx(&types.LegacyTx{})
	head := core.ChainEvent{
		Header: &types.Header{Number: new(big.Int), Difficulty: new(big.Int)}, Transactions: []*types.Transaction{tx},
		Receipts: []*types.Receipt{{BlockNumber: new(big.Int)}},
	}
	for params, publish := range map[string]func(*feedBackend){
		`"newHeads"`:               func(b *feedBackend) { b.chainFeed.Send(head) },
		`"transactionReceipts"`:    func(b *feedBackend) { b.chainFeed.Send(head) },
		`"logs",{}`:                func(b *feedBackend) { b.logsFeed.Send([]*types.Log{{}}) },
		`"newPendingTransactions"`: func(b *feedBackend) { b.txFeed.Send(core.NewTxsEvent{Txs: []*types.Transaction{tx}}) },
	} {
		inBubble(t, func(t *testing.T, backend *feedBackend, api *FilterAPI) {
			server := rpc.NewServer()
			require.NoError(t, server.RegisterName("eth", api))
			subscriber, served := net.Pipe()
			ended, end := context.WithCancel(t.Context())
			go func() {
				defer end()
				server.ServeCodec(rpc.NewCodec(stuckConn{served}), 0)
			}()
			read := func() string {
				text := make([]byte, 4096)
				n, _ := subscriber.Read(text)
				return string(text[:n])
			}
			fmt.Fprintf(subscriber, `{"jsonrpc":"2.0","id":1,"method":"eth_subscribe","params":[%s]}`, params)
			require.Contains(t, read(), "result", params)
			synctest.Wait()

			const events = 2 * txChanSize // more than any channel takes
			for range events {
				publish(backend)
			}
			for i := range events {
				require.True(t, strings.Contains(read(), "eth_subscription"), "%s: event %d", params, i)
			}

			for range 2 {
				publish(backend)
			}
			time.Sleep(maxLag + time.Second)
			publish(backend)
			synctest.Wait()
			require.Error(t, ended.Err(), "%s: a subscriber that stays behind loses its connection", params)
			require.Zero(t, backlogs.items.Load())
		})
	}
}
