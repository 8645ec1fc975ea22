package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

type object = map[string]any

func TestOnlyPublicMethodsReachTheClient(t *testing.T) {
	w := newWorld(t)
	for _, method := range strings.Fields(`miner_setMaxDASize admin_addPeer debug_setHead txpool_content txpool_contentFrom engine_sessionOpen
		eth_sign eth_sendTransaction eth_pendingTransactions eth_newPendingTransactionFilter`) {
		require.ErrorContains(t, w.fails(method), "does not exist")
	}
	for _, options := range []object{nil, {}, {"tracer": "{step(){}}"}} {
		require.ErrorContains(t, w.fails("debug_traceTransaction", common.Hash{}, options), "no other tracer")
		require.ErrorContains(t, w.fails("debug_traceCall", object{}, "latest", options), "no other tracer")
		require.ErrorContains(t, w.fails("debug_traceBlockByNumber", "latest", options), "no other tracer")
	}
	require.Empty(t, w.ask("eth_accounts"))
	require.ErrorContains(t, w.fails("sharedseq_callOn", "0x1", object{}), "expected one of [901]")
	w.locked(func() { require.Empty(t, w.asked) })
}

func TestCalls(t *testing.T) {
	w := newWorld(t)
	require.Equal(t, "0x01", w.ask("eth_call", object{}), "a plain call needs no sequencer")
	w.set("eth_createAccessList", errors.New("not supported"))
	require.ErrorContains(t, w.fails("eth_call", object{}), "has not told")

	w.set(`eth_createAccessList "gas":"0x1000000"`, touchesWant)
	require.EqualError(t, w.fails("eth_call", object{}), "busy", "and not what a catch has made of the miss")
	w.locked(func() { w.answer = &synccall.Answer{Succeeded: true, ReturnData: []byte{2}, Gas: 3} })
	require.Equal(t, "0x02", w.ask("eth_call", object{}, "pending", object{}))
	require.Equal(t, "0x3", w.ask("eth_estimateGas", object{}))
	require.Equal(t, "0x02", w.ask("eth_call", object{"from": nil, "gas": nil, "input": nil, "value": nil, "gasPrice": nil}))
	require.ErrorContains(t, w.fails("eth_call", object{}, "latest", nil, object{"time": "0x1"}), "no block overrides")
	require.ErrorContains(t, w.fails("eth_call", object{}, "latest", object{user.Hex(): object{"state": object{}, "stateDiff": object{}}}), "both state and stateDiff")

	w.locked(func() { w.answer = &synccall.Answer{Aborted: true, Reason: "no plan"} })
	data, _ := ethclient.RevertErrorData(w.fails("eth_call", object{}))
	reason, err := abi.UnpackRevert(data)
	require.NoError(t, err)
	require.Equal(t, "no plan", reason)
}

func TestPausedEtherIsTheReason(t *testing.T) {
	w := newWorld(t)
	paused := crypto.Keccak256([]byte("ETHLiquidity_Paused()"))[:4]
	for _, method := range []string{"eth_call", "eth_estimateGas"} {
		w.set(method, handled(func(out http.ResponseWriter, id json.RawMessage) {
			fmt.Fprintf(out, `{"jsonrpc":"2.0","id":%s,"error":{"code":3,"message":"execution reverted","data":"%#x"}}`, id, paused)
		}))
		w.set("eth_simulateV1", usesGas("0x1"))
		err := w.fails(method, object{})
		require.ErrorContains(t, err, "execution reverted: ETHLiquidity_Paused(): a guardian on L1 has paused", method)
		data, _ := ethclient.RevertErrorData(err)
		require.Equal(t, paused, data)
	}
}

func TestCallWhoseAccessListTakesTooLong(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.ListTime = -1 })
	w.locked(func() { w.answer = &synccall.Answer{Succeeded: true, ReturnData: []byte{2}} })
	require.ErrorContains(t, w.fails("eth_call", object{}), "has not told")
	require.Equal(t, "0x02", w.ask("eth_call", touchesWant), "its own list says so")
	w.set("eth_simulateV1", []any{object{"calls": []any{object{"gasUsed": "0x1"}}}})
	require.Equal(t, "0x01", w.ask("eth_call", object{}))
	w.set(`eth_simulateV1 "0xfe"`, []any{object{"calls": []any{object{"gasUsed": "0x2"}}}})
	require.Equal(t, "0x02", w.ask("eth_call", object{}))
}

func usesGas(gas string) any {
	return []any{object{"calls": []any{object{"gasUsed": gas, "status": "0x1"}}}}
}

// A simulation stands in for a slow access list, and cannot see a subblock that may have made the call remote.
func TestSimulationMissesSubblocks(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.ListTime = -1 })
	require.ErrorContains(t, w.fails("eth_call", object{}), "429 Too Many Requests")
	w.set("eth_simulateV1", usesGas("0x1"))
	require.Equal(t, "0x01", w.ask("eth_call", object{}, "pending"))
	w.locked(func() { w.head.HasSubblocks = true })
	require.Equal(t, "0x01", w.ask("eth_call", object{}, "latest"))
	require.ErrorContains(t, w.fails("eth_call", object{}, "pending"), "try again")
	require.ErrorContains(t, w.fails("eth_fillTransaction", object{"gas": "0x100000"}), "has not told", "its tip depends on that")
	require.NoError(t, w.send(newTx(0, 100)))
	require.Zero(t, w.forwarded())
}

func TestReadHeavierThanATransaction(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.ListTime = -1 })
	w.set("eth_simulateV1", usesGas("0x1000000"))
	w.set(`eth_simulateV1 "gas":"0x2faf080"`, usesGas("0x2000000"))
	require.Equal(t, "0x01", w.ask("eth_call", object{}))
}

func TestCancellationReachesTheMempoolWithoutTheEngine(t *testing.T) {
	w := newWorld(t)
	w.pools(newTx(0, 10))
	w.set("eth_createAccessList", touchesWant)
	require.NoError(t, w.send(newTx(0, 100)))
	w.set("eth_getCode", "0x00")
	w.locked(func() { w.head.Hash[0]++ })
	require.NoError(t, w.send(newTx(0, 200)))
	require.Equal(t, 1, w.forwarded(), "or the first one would run once the last has expired")
}

func TestRoutes(t *testing.T) {
	used := func(gas string) any {
		return []any{object{"calls": []any{object{}, object{"gasUsed": gas, "status": "0x1"}}}}
	}
	for name, c := range map[string]struct {
		nonce   uint64
		answers object
		mempool bool
	}{
		"plain":                      {0, nil, true},
		"plain and reverting":        {0, object{"eth_createAccessList": object{"error": "reverted"}}, true},
		"remote":                     {0, object{"eth_createAccessList": touchesWant}, false},
		"cannot be tried":            {0, object{"eth_createAccessList": errors.New("no")}, false},
		"plain after another":        {1, object{"eth_simulateV1": used("0x1"), "eth_getCode": "0x"}, true},
		"remote after another":       {1, object{"eth_simulateV1": used("0x1"), `eth_simulateV1 "0xfe"`: used("0x2")}, false},
		"after an unknown one":       {maxEarlier, nil, false},
		"far ahead":                  {maxEarlier + 1, nil, true},
		"far ahead of its contract":  {maxEarlier + 1, object{"eth_getCode": "0x"}, false},
		"far ahead of what it needs": {maxEarlier + 1, object{"eth_createAccessList": object{"error": "reverted"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w, tx := newWorld(t), newTx(c.nonce, 100)
			w.pools(newTx(0, 10))
			w.locked(func() { maps.Copy(w.answers, c.answers) })
			require.NoError(t, w.send(tx))
			require.Equal(t, c.mempool, w.forwarded() == 1)
			require.Equal(t, c.mempool, w.pool.WalletTxByHash(chainA, tx.Hash()) == nil)
		})
	}
}

// asks returns the calls that sending a transaction takes.
func (w *world) asks(tx *types.Transaction) (calls map[string]int) {
	w.locked(func() { clear(w.asked) })
	require.NoError(w.t, w.send(tx))
	w.locked(func() { calls = maps.Clone(w.asked) })
	return calls
}

func TestOneCallTriesAndSubmits(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.MeasureAgain = 0 })
	w.locked(func() { w.tried = &engine.Tried{Ran: true, InTurn: true} })
	w.asks(newTx(0, 10))
	require.Equal(t, map[string]int{"offer": 1}, w.asks(newTx(0, 20)))

	w.locked(func() { w.tried.Reaches = true })
	tx := newTx(0, 100)
	require.Equal(t, map[string]int{"offer": 1, "eth_getCode": 1}, w.asks(tx), "the trial has told of the sender")
	require.True(t, w.pool.WalletTxByHash(chainA, tx.Hash()).Live())
}

func TestEngineThatFails(t *testing.T) {
	w := newWorld(t)
	w.locked(func() { w.tried, w.offerErr = new(engine.Tried), engine.ErrUnavailable })
	require.ErrorContains(t, w.send(newTx(0, 10)), "may still run")
	require.Zero(t, w.forwarded(), "the client might call it already known")
	require.NotContains(t, w.asks(newTx(0, 10)), "offer")

	w.clock.AdvanceTime(identityRetry)
	w.locked(func() { w.offerErr = errors.ErrUnsupported })
	require.Subset(t, w.asks(newTx(0, 10)), map[string]int{"offer": 1, "eth_sendRawTransaction": 1})
	require.NotContains(t, w.asks(newTx(0, 10)), "offer")
	w.clock.AdvanceTime(identityTime)
	require.Contains(t, w.asks(newTx(0, 10)), "offer", "it may have been upgraded")
}

func TestProofOfNoCallsEndsWithItsBlock(t *testing.T) {
	w := newWorld(t)
	w.set("eth_getCode", "0x00")
	w.asks(newTx(0, 10))
	require.Equal(t, map[string]int{"eth_sendRawTransaction": 1}, w.asks(newTx(5, 10)))
	w.set("eth_getCode", "0xf1")
	w.locked(func() { w.head.Hash[0]++ })
	require.Contains(t, w.asks(newTx(0, 10)), "eth_simulateV1")
}

func TestWhatWaitsIsMeasuredLater(t *testing.T) {
	w, tx := newWorld(t), newTx(0, 100)
	w.set("eth_createAccessList", touchesWant)
	require.NoError(t, w.send(tx))
	require.Nil(t, w.pool.Pending(now)[0].Measure(), "the sequencer is busy")
	bracket := fees.Alone(fees.Measured{})
	bracket.Txs = make([]fees.Measured, sequence.BracketJoins+1)
	w.locked(func() { w.answer = &synccall.Answer{Succeeded: true, Needs: bracket} })
	wait.Until(t, func() bool { return w.pool.Pending(now)[0].Measure() != nil })
}

func TestWithoutRoomOnlyPlainTransactionsGoToTheMempool(t *testing.T) {
	w := newWorld(t)
	w.set("eth_createAccessList", touchesWant)
	most := uint64(bundlepool.DefaultConfig().MaxPerSender)
	for nonce := range most {
		require.NoError(t, w.send(newTx(nonce, 100)))
	}
	require.ErrorContains(t, w.send(newTx(most, 100)), "too many pending")
	require.Zero(t, w.forwarded())
	w.set("eth_createAccessList", object{})
	require.NoError(t, w.send(newTx(most, 100)))
	require.Equal(t, 1, w.forwarded())
}

func TestRefusals(t *testing.T) {
	w := newWorld(t)
	w.set("eth_createAccessList", touchesWant)
	w.set("eth_getTransactionCount", "0x1")
	w.set("eth_maxPriorityFeePerGas", "0x1")
	require.ErrorContains(t, w.send(newTx(0, 100)), "nonce too low")
	require.ErrorContains(t, w.send(newTx(1, 1e12)), "insufficient funds")
	require.ErrorContains(t, w.send(newTx(1, 9)), "minimum needed 10")
	require.Equal(t, "0xa", w.ask("eth_maxPriorityFeePerGas"))
	raw, _ := newTx(1, 10).MarshalBinary()
	require.ErrorContains(t, w.fails("eth_sendRawTransactionConditional", hexutil.Bytes(raw), object{}), "without conditions")
	w.set("eth_createAccessList", status(502))
	require.ErrorContains(t, w.fails("eth_sendRawTransactionConditional", hexutil.Bytes(raw), object{}), "try again")
	require.Zero(t, w.forwarded())
}

func TestWaitingAndExpiry(t *testing.T) {
	w, tx := newWorld(t), newTx(0, 100)
	w.set("eth_createAccessList", touchesWant)
	w.pools(newTx(1, 100), newTx(4, 100))
	for _, tx := range []*types.Transaction{tx, tx, newTx(2, 100)} {
		require.NoError(t, w.send(tx))
	}
	w.pool.Advance(now + lifetime)
	require.Equal(t, "0x3", w.ask("eth_getTransactionCount", user, "pending"))
	require.Equal(t, "0x0", w.ask("eth_getTransactionCount", user, "latest"))
	require.Subset(t, w.ask("eth_getTransactionByHash", tx.Hash()), object{"hash": tx.Hash().Hex(), "blockNumber": nil, "r": "0x0"})
	require.Nil(t, w.ask("eth_getTransactionReceipt", tx.Hash()))
	require.Nil(t, w.ask("eth_getRawTransactionByHash", tx.Hash()), "a stranger could run it alone")
	raw, _ := tx.MarshalBinary()
	require.ErrorContains(t, w.fails("eth_sendRawTransactionSync", hexutil.Bytes(raw), 1), "still waits")

	w.pool.Advance(now + lifetime + 1)
	require.ErrorContains(t, w.fails("eth_getTransactionReceipt", tx.Hash()), "was dropped and cost nothing: the block is full")
	require.Nil(t, w.ask("eth_getTransactionByHash", tx.Hash()))
	require.Equal(t, "0x0", w.ask("eth_getTransactionCount", user, "pending"))

	w.set("eth_getTransactionByHash", tx)
	require.Nil(t, w.ask("eth_getTransactionReceipt", tx.Hash()), "the bundle was a stranger's copy of what the mempool has")
}

func TestWhileTheClientIndexes(t *testing.T) {
	w, tx, indexing := newWorld(t), newTx(0, 100), errors.New("transaction indexing is in progress")
	w.set("eth_getTransactionReceipt", indexing)
	w.set("eth_getTransactionByHash", tx)
	require.Nil(t, w.ask("eth_getTransactionReceipt", tx.Hash()))
	w.set("eth_getTransactionByHash", indexing)
	require.EqualError(t, w.fails("eth_getTransactionReceipt", tx.Hash()), indexing.Error(), "it may be an old one")
	w.set("eth_createAccessList", touchesWant)
	require.NoError(t, w.send(tx))
	require.Nil(t, w.ask("eth_getTransactionReceipt", tx.Hash()))
	require.NotNil(t, w.ask("eth_getTransactionByHash", tx.Hash()))
}

func TestReorgAfterWhichItFails(t *testing.T) {
	w, tx := newWorld(t), newTx(0, 100)
	w.set("eth_createAccessList", touchesWant)
	require.NoError(t, w.send(tx))
	bundle := w.pool.Pending(now)[0].Hash
	ran := bundlepool.BundleResult{Slot: now, Items: []bundlepool.ItemResult{{Chain: chainA, TxHash: tx.Hash(), BlockNumber: 5}}}
	require.NoError(t, w.pool.Done(bundle, bundlepool.Outcome{Kind: bundlepool.Execute, Result: ran}))
	require.ErrorContains(t, w.send(newTx(0, 200)), "nonce too low", "though the client does not have the block yet")

	w.pool.Advance(now + lifetime + 1)
	w.pool.Replaced(chainA, 5)
	w.pools(tx)
	w.set("eth_getTransactionByHash", tx)
	w.set("eth_getTransactionCount pending", "0x1")
	require.Contains(t, w.pool.Reserved(chainA, w.pool.Slot()), tx.Hash())
	require.ErrorContains(t, w.fails("eth_getTransactionReceipt", tx.Hash()), "block 5 of chain 901 was replaced")
	require.Equal(t, "0x0", w.ask("eth_getTransactionCount", user, "pending"))

	w.set("eth_createAccessList", object{})
	require.NoError(t, w.send(newTx(0, 50)))
	require.Zero(t, w.forwarded(), "the mempool would call it underpriced")
	require.Equal(t, "0x1", w.ask("eth_getTransactionCount", user, "pending"))
}

func TestSubscriptionEndsWithTheClients(t *testing.T) {
	w, heads := newWorld(t), make(chan string)
	socket, err := gethrpc.Dial(strings.Replace(w.url, "http", "ws", 1))
	require.NoError(t, err)
	defer socket.Close()
	_, err = socket.EthSubscribe(t.Context(), heads, "newPendingTransactions")
	require.Error(t, err)
	sub, err := socket.EthSubscribe(t.Context(), heads, "newHeads")
	require.NoError(t, err)
	require.Equal(t, "head", <-heads)
	w.heads.Stop()
	require.Error(t, <-sub.Err())
}

func TestSubscriptionLimits(t *testing.T) {
	var s subscribers
	fill := func(remote string, n int) (leave func()) {
		var err error
		for range n {
			leave, err = s.enter(remote)
			require.NoError(t, err)
		}
		_, err = s.enter(remote)
		require.ErrorContains(t, err, "too many subscriptions")
		return leave
	}
	fill("192.0.2.1:1", maxPerSource)()
	fill("192.0.2.1:2", 1)
	fill("", maxSubscriptions-maxPerSource)
}

func TestReadsOfOpReth(t *testing.T) {
	w := newWorld(t)
	for _, method := range strings.Fields("eth_baseFee eth_callMany eth_coinbase eth_getAccountInfo eth_getBlockAccessList") {
		w.set(method, method)
		require.Equal(t, method, w.ask(method))
	}

	const byNonce = "eth_getTransactionBySenderAndNonce"
	w.set(byNonce, object{"blockNumber": "0x1"})
	require.Equal(t, object{"blockNumber": "0x1"}, w.ask(byNonce, user, "0x0"))
	w.set(byNonce, object{"blockNumber": nil})
	require.Nil(t, w.ask(byNonce, user, "0x0"), "the mempool is private")

	bundles := []object{{"transactions": []object{{"to": user}}}}
	w.set("eth_simulateV1", []object{{"number": "0x1", "calls": []object{{"gasUsed": "0x1"}}}})
	require.Equal(t, "eth_callMany", w.ask("eth_callMany", bundles))
	w.set(`eth_simulateV1 "0xfe"`, []object{{"number": "0x1", "calls": []object{{"gasUsed": "0x2"}}}})
	require.ErrorContains(t, w.fails("eth_callMany", bundles), "does not follow")
}

// op-geth cannot serve this option at all, so only another client gets the request that far.
func TestPreviewHasNoFullTransactions(t *testing.T) {
	w := newWorld(t)
	w.set("eth_simulateV1", []object{{"number": "0x1", "calls": []object{{"gasUsed": "0x1"}}}})
	w.set(`eth_simulateV1 "0xfe"`, []object{{"number": "0x1", "calls": []object{{"gasUsed": "0x2"}}}})
	options := object{"blockStateCalls": []object{{"calls": []object{{}}}}, "returnFullTransactions": true}
	require.ErrorContains(t, w.fails("eth_simulateV1", options), "takes no returnFullTransactions")
}
