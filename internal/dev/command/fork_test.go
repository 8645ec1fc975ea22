package command

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func TestForks(t *testing.T) { checkForks(t, ourChain) }

// Stage: all
func TestForksOfAnvil(t *testing.T) { checkForks(t, anvilChain) }

// forks are two chains, of which a has a named block. Its origin has gone on since.
type forks struct {
	*testing.T
	*running
	A, B  *origin
	later *types.Receipt // at A
}

func checkForks(t *testing.T, chain startChain) {
	A, B := newOrigin(t, chain(t, 10, 130_000_000, 1_750_000_000)), newOrigin(t, chain(t, 8453, 25_000_000, 1_749_999_950))
	A.Do("anvil_setCode", firstUser, hexutil.Bytes(types.AddressToDelegation(devtest.Counter.Address))) // anybody has its key
	for address, code := range nativeCode {
		A.Do("anvil_setCode", address, code)
	}
	A.Do("evm_mine")
	A.pinned = blockAt(A.Client, "latest")
	later := A.write(devtest.Ask[[]common.Address](A.Client, "eth_accounts")[1], storing(1, 999))
	for name, check := range map[string]func(*forks){
		"state is read once":                  (*forks).stateIsReadOnce,
		"zeros stay":                          (*forks).zerosStay,
		"an emptied account stays empty":      (*forks).emptiedAccount,
		"tools see the origin's state":        (*forks).tools,
		"numbers and times":                   (*forks).numbersAndTimes,
		"an origin without a block":           (*forks).originWithoutABlock,
		"the past, and not the future":        (*forks).past,
		"ranges across the fork are whole":    (*forks).ranges,
		"passing faults pass unseen":          (*forks).passingFaults,
		"precompiles are refused by name":     (*forks).precompiles,
		"remote calls, messages and bundles":  (*forks).betweenChains,
		"each kind of failure is named":       (*forks).kindsOfFailure,
		"a failure is no zero":                (*forks).failureIsNoZero,
		"waiting work outlives a failure":     (*forks).waitingWork,
		"a failed relay takes its send back":  (*forks).failedRelay,
		"many blocks":                         (*forks).manyBlocks,
		"the origin's dump loads without one": (*forks).dumpOfTheOrigin,
	} {
		t.Run(name, func(t *testing.T) {
			defer A.fail(nil)
			defer B.fail(nil)
			check(&forks{t, forked(t, "--fork", A.at(A.pinned.Number), "--fork", B.url), A, B, later})
		})
	}
}

// onB makes the proxy by which a calls a contract of b.
func (f *forks) onB(c devtest.Contract) common.Address {
	f.a.Write(devtest.Call(intent.RouterV2, devtest.Encode("makeProxy(uint256,address)", f.B.id, c.Address)))
	return c.On(f.B.id)
}

func hex(n *types.Receipt, offset int64) hexutil.Uint64 {
	return hexutil.Uint64(n.BlockNumber.Int64() + offset)
}

func (f *forks) stateIsReadOnce() {
	require.Equal(f, []uint64{1001, 845301}, []uint64{slot(f.a, 1), slot(f.b, 1)})
	f.a.Write(storing(1, 5))
	f.A.takeAsked()
	f.B.takeAsked()
	f.a.Do("anvil_mine", 20)
	f.a.Write(storing(1, 6))
	require.EqualValues(f, 6, slot(f.a, 1))
	require.Empty(f, append(f.A.takeAsked(), f.B.takeAsked()...))
}

func (f *forks) zerosStay() {
	id := f.a.Do("evm_snapshot")
	zeroed := f.a.Write(storing(2, 0))
	f.a.Do("anvil_setStorageAt", store.Address, "0x3", word(0))
	f.a.Do("anvil_mine", 2)
	require.Equal(f, []uint64{0, 0, 0, 1002}, []uint64{slot(f.a, 2), slot(f.a, 3), slotAt(f.a, 2, hex(zeroed, 0)), slotAt(f.a, 2, hex(zeroed, -1))})
	dumped := f.a.Do("anvil_dumpState")
	f.a.Do("evm_revert", id)
	require.Equal(f, []uint64{1002, 1003}, []uint64{slot(f.a, 2), slot(f.a, 3)})
	f.a.Do("anvil_loadState", dumped)
	require.Equal(f, []uint64{0, 0, 1004}, []uint64{slot(f.a, 2), slot(f.a, 3), slot(f.a, 4)})
}

func (f *forks) emptiedAccount() {
	f.a.Do("anvil_setBalance", victim, "0x0")
	f.a.Do("anvil_setNonce", victim, "0x0")
	f.a.Do("anvil_setCode", blockHash.Address, "0x")
	for _, to := range []common.Address{victim, blockHash.Address} {
		f.a.Write(devtest.Call(to, nil)) // a block that touches it deletes it
	}
	f.a.Do("evm_mine")
	require.Equal(f, "0x0", f.a.Do("eth_getBalance", victim, "latest"))
	require.Equal(f, "0x0", f.a.Do("eth_getTransactionCount", victim, "latest"))
	require.Equal(f, "0x", f.a.Do("eth_getCode", blockHash.Address, "latest"))
}

func (f *forks) tools() {
	read := devtest.Call(store.Address, words(6))
	simulated := devtest.Ask[[]struct {
		Calls []struct{ ReturnData common.Hash }
	}](f.a, "eth_simulateV1",
		map[string]any{"blockStateCalls": []any{map[string]any{"calls": []any{read}}}})
	require.Equal(f, word(1006), simulated[0].Calls[0].ReturnData, "on top of the first block")

	f.a.Do("anvil_impersonateAccount", whale)
	tx := storing(5, 7).With("from", whale)
	require.InEpsilon(f, uint64(devtest.Ask[hexutil.Uint64](f.A.Client, "eth_estimateGas", tx)), uint64(devtest.Ask[hexutil.Uint64](f.a, "eth_estimateGas", tx)), 0.02)
	before := devtest.Ask[map[common.Address]struct{ Storage map[common.Hash]common.Hash }](f.a, "debug_traceTransaction", f.a.Write(tx).TxHash, map[string]any{"tracer": "prestateTracer"})
	require.Equal(f, word(1005), before[store.Address].Storage[word(5)])
	require.Equal(f, word(1006), devtest.Ask[struct{ Output common.Hash }](f.a, "debug_traceCall", read, "latest", map[string]any{"tracer": "callTracer"}).Output)
	require.Equal(f, word(0), devtest.Ask[common.Hash](f.a, "eth_call", read, "latest", map[common.Address]any{store.Address: map[string]any{"state": map[string]any{}}}))

	require.Equal(f, "0x", f.a.Do("eth_getCode", firstUser, "latest"), "an unlocked account has no delegation")
	require.Equal(f, "0x1", f.a.Do("eth_getTransactionCount", firstUser, "latest"), "but it has its nonce")
	require.Equal(f, f.A.Do("eth_getBalance", common.Address{}, f.A.pinned.Number), f.a.Do("eth_getBalance", common.Address{}, "latest"), "our genesis has one wei there")
	require.ErrorContains(f, f.a.Try("eth_getProof", store.Address, []any{}, "latest"), "is a fork")
}

func (f *forks) numbersAndTimes() {
	for i, c := range []*devtest.Client{f.a, f.b} {
		o, head := []*origin{f.A, f.B}[i], blockAt(c, "latest")
		require.EqualValues(f, o.id, devtest.Ask[hexutil.Uint64](c, "eth_chainId"))
		require.EqualValues(f, o.pinned.Number, *f.Chains[i].ForkBlock)
		require.Equal(f, []any{o.pinned.Number + 1, o.pinned.Hash, f.A.pinned.Timestamp + 1}, []any{head.Number, head.ParentHash, head.Timestamp})
	}

	f.a.Do("evm_mine")
	n := f.A.pinned.Number
	require.Equal(f, blockAt(f.a, n+1).Hash, hashOf(f.a, n+1))
	for _, old := range []hexutil.Uint64{n, n - 1, n - 254} {
		require.Equal(f, blockAt(f.A.Client, old).Hash, hashOf(f.a, old))
	}
	require.Zero(f, hashOf(f.a, n-255))
}

func (f *forks) originWithoutABlock() {
	named := blockAt(f.B.Client, f.B.pinned.Number-3)
	other := forked(f, "--fork", f.A.url, "--fork", f.B.at(named.Number))
	last := hexutil.Uint64(*other.Chains[0].ForkBlock)
	require.LessOrEqual(f, blockAt(f.A.Client, last).Timestamp, named.Timestamp)
	require.Greater(f, blockAt(f.A.Client, last+1).Timestamp, named.Timestamp)
}

func (f *forks) past() {
	old, n := f.A.old, f.A.pinned.Number
	require.Equal(f, f.A.pinned, blockAt(f.a, n))
	require.Equal(f, hex(old, 0), devtest.Ask[block](f.a, "eth_getBlockByHash", old.BlockHash, false).Number)
	require.Equal(f, old, f.a.Receipt(old.TxHash))
	require.Zero(f, slotAt(f.a, 77, hex(old, -1)))
	const rawAt = "eth_getRawTransactionByBlockNumberAndIndex"
	require.Equal(f, f.A.Do(rawAt, hex(old, 0), "0x0"), f.a.Do(rawAt, hex(old, 0), "0x0"))
	require.Equal(f, "0x0", f.a.Do("eth_getUncleCountByBlockHash", old.BlockHash))
	require.Nil(f, f.a.Receipt(f.later.TxHash))
	require.Nil(f, f.a.Do("eth_getBlockByHash", f.later.BlockHash, false))
	require.ErrorContains(f, f.a.Try("eth_call", devtest.Call(devtest.Fail.Address, nil), n), "execution reverted")
}

func (f *forks) messageTo(chain uint64, c devtest.Contract) devtest.Tx {
	return messageTo(c).With("data", hexutil.Bytes(devtest.Encode("sendMessage(uint256,address,bytes)", chain, c.Address, 0x60, 0)))
}

func (f *forks) betweenChains() {
	counter, stored, hashes := f.onB(devtest.Counter), f.onB(store), f.onB(blockHash)
	require.EqualValues(f, 845307, number(f.a, through(devtest.Forward, stored, words(7)), "latest"))
	old := blockAt(f.B.Client, f.B.pinned.Number-9)
	require.Equal(f, old.Hash, devtest.Ask[common.Hash](f.a, "eth_call", through(devtest.Forward, hashes, words(uint64(old.Number))), "latest"))

	count := through(devtest.Forward, counter, nil)
	counted := f.a.Write(count.With("value", "0x7"))
	require.Equal(f, 8454, f.b.Count())
	require.Equal(f, "0x7", f.b.Do("eth_getBalance", devtest.Counter.Address, "latest"))
	require.Equal(f, []uint64{8454, 8455}, []uint64{number(f.a, count, hex(counted, -1)), number(f.a, count, hex(counted, 0))})
	require.Contains(f, f.a.Do("dev_trace", counted.TxHash), "chain 8453")
	f.a.Write(through(devtest.Forward, stored, words(7, 0)))
	require.Zero(f, slot(f.b, 7))

	f.b.Write(f.messageTo(10, devtest.Counter))
	require.Equal(f, 11, f.a.Count())

	require.Equal(f, "safe", f.stateOf(f.sendBundle(countHere, countHere)))
	require.Equal(f, []int{12, 8455}, []int{f.a.Count(), f.b.Count()})
}

func (f *forks) kindsOfFailure() {
	faults := map[string]fault{
		"missing trie node": pruned, "answered null": answering(`"result":null`), "401": refusing(http.StatusUnauthorized),
		"hex string": answering(`"result":"0x1"`), "unknown key": answering(`"error":{"code":-32600,"message":"unknown key ` + secret + `"}`),
		"429": refusing(http.StatusTooManyRequests), "request limit": answering(`"error":{"code":-32005,"message":"request limit"}`), "EOF|reset|closed": hangingUp,
		"pause of 1h": limiting(time.Hour, tooManyRequests("3600")), "redirects in a loop": redirecting(http.StatusFound, "/v2/"+secret),
	}
	slot(f.a, 9)
	for cause, fault := range faults {
		f.A.fail(fault)
		requireBlames(f, f.A, cause, f.a.Try("eth_call", devtest.Call(store.Address, words(10)), "latest"))
	}
	f.A.fail(answering(`"result":null`))
	requireBlames(f, f.A, "answered null", f.a.Try("eth_getLogs", devtest.Tx{"fromBlock": f.A.pinned.Number}))
	f.A.fail(answering(`"error":{"code":-32000,"message":"the plan of ` + secret + ` has reverted"}`))
	for _, method := range []string{"eth_getStorageAt", "eth_call"} {
		args := map[string][]any{"eth_getStorageAt": {store.Address, "0xa", "latest"}, "eth_call": {countHere, f.A.pinned.Number}}[method]
		err := f.a.Try(method, args...)
		require.ErrorContains(f, err, "the plan of … has reverted")
	}
	require.NotContains(f, f.failures.take()+f.console.take(), secret)
}

func (f *forks) failureIsNoZero() {
	stored := f.onB(store)
	head, nonce := blockAt(f.a, "latest"), f.a.Do("eth_getTransactionCount", firstUser, "pending")
	writes := []struct {
		at *origin
		tx func(key uint64) devtest.Tx
	}{
		{f.A, func(key uint64) devtest.Tx { return storing(key, 1) }},
		{f.A, func(key uint64) devtest.Tx { return through(devtest.Catch, store.Address, words(key, 1)) }},
		{f.B, func(key uint64) devtest.Tx { return through(devtest.Forward, stored, words(key, 1)) }},
		{f.B, func(key uint64) devtest.Tx { return through(devtest.Catch, stored, words(key, 1)) }},
	}
	const cause = "missing trie node"
	for _, w := range writes {
		f.a.Do("eth_estimateGas", w.tx(12).With("from", firstUser)) // only the slot is new then
		tx := w.tx(11).With("from", firstUser)
		w.at.fail(pruned)
		for _, method := range []string{"eth_call", "eth_estimateGas", "eth_sendTransaction"} {
			requireBlames(f, w.at, cause, f.a.Try(method, tx))
		}
		requireBlames(f, w.at, cause, f.a.Try("eth_sendTransaction", tx.With("gas", 1_000_000).With("maxPriorityFeePerGas", uint64(100*params.GWei))))
		requireBlames(f, w.at, cause, f.a.Try("debug_traceCall", tx, "latest", map[string]any{"tracer": "callTracer"}))
		w.at.fail(nil)
	}
	f.A.fail(pruned)
	stranger := common.Address{0xbb}
	for method, args := range map[string][]any{
		"eth_getBalance":              {stranger, "latest"},
		"eth_getStorageAt":            {store.Address, "0xd", "latest"},
		"anvil_setStorageAt":          {store.Address, "0xd", word(0)},
		"anvil_setBalance":            {stranger, "0x1"},
		"eth_getLogs":                 {devtest.Tx{"fromBlock": f.A.pinned.Number}},
		"eth_getTransactionReceipt":   {word(1)},
		"eth_sendUnsignedTransaction": {devtest.Tx{"from": stranger, "to": firstUser, "nonce": 0, "gas": 21000, "gasPrice": uint64(10 * params.GWei)}},
	} {
		requireBlames(f, f.A, cause, f.a.Try(method, args...))
	}
	require.EqualValues(f, 1012, slot(f.a, 12), "what is known needs no origin")

	f.A.fail(nil)
	require.Equal(f, []any{head, nonce}, []any{blockAt(f.a, "latest"), f.a.Do("eth_getTransactionCount", firstUser, "pending")})
	for _, w := range writes {
		f.a.Write(w.tx(11))
	}
	require.Equal(f, []uint64{1, 1, 1013}, []uint64{slot(f.a, 11), slot(f.b, 11), slot(f.a, 13)})
	require.NotContains(f, f.failures.take(), "has failed:", "no explanation blames the app")
}

func (f *forks) waitingWork() {
	stored := f.onB(store)
	f.a.Do("evm_setAutomine", false)
	priced := func(tx devtest.Tx) devtest.Tx {
		return tx.With("gas", 1_000_000).With("maxPriorityFeePerGas", uint64(100*params.GWei))
	}
	f.a.Send(priced(through(devtest.Catch, stored, words(14, 1))))
	f.b.Send(priced(storing(15, 1)))
	readsFirst := "0x60105450" + strings.Replace(common.Bytes2Hex(store.Code), "601157", "601557", 1) // a slot that nobody has read
	f.b.Do("anvil_setCode", store.Address, readsFirst)

	f.B.fail(pruned)
	requireBlames(f, f.B, "missing trie node", f.a.Try("evm_mine"))
	requireBlames(f, f.B, "missing trie node", f.a.Try("evm_setAutomine", true))
	require.Equal(f, false, f.a.Do("anvil_getAutomine"))
	f.B.fail(nil)
	f.a.Do("evm_mine")
	require.Equal(f, []uint64{1, 1}, []uint64{slot(f.b, 14), slot(f.b, 15)})
}

// failedRelay has the origin fail in the second slot of a send: a remote transaction's message is delivered one block later.
func (f *forks) failedRelay() {
	send := f.messageTo(10, devtest.Counter)
	messenger := devtest.Contract{Address: send["to"].(common.Address)}
	tx := through(devtest.Forward, f.onB(messenger), send["data"].(hexutil.Bytes))
	f.a.Do("eth_estimateGas", tx.With("from", firstUser))
	f.a.Write(through(devtest.Forward, f.onB(devtest.Counter), nil))
	head := blockAt(f.a, "latest")

	f.A.fail(pruned)
	requireBlames(f, f.A, "missing trie node", f.a.Try("eth_sendTransaction", tx))
	require.Equal(f, head, blockAt(f.a, "latest"))
	f.A.fail(nil)
	f.a.Write(tx)
	require.Equal(f, 11, f.a.Count())
}

func (f *forks) manyBlocks() {
	count := through(devtest.Forward, f.onB(devtest.Counter), nil)
	first := f.a.Write(storing(20, 1))
	id := f.a.Do("evm_snapshot")
	f.a.Do("anvil_mine", 50_400, 12)
	now := blockAt(f.a, "latest")
	require.Equal(f, hex(first, 50_400), now.Number)
	require.Equal(f, now.Timestamp, blockAt(f.b, "latest").Timestamp)
	require.Equal(f, blockAt(f.a, now.Number-256).Hash, devtest.Ask[common.Hash](f.a, "eth_call", devtest.Call(blockHash.Address, words(uint64(now.Number-256))), "latest"))

	f.a.Write(storing(20, 2))
	f.a.Do("anvil_mine", 1_000_000_000)
	f.a.Write(count)
	skipped := now.Number - 10_000
	require.EqualValues(f, 120_000, now.Timestamp-blockAt(f.a, skipped).Timestamp)
	require.Equal(f, []uint64{1, 8454}, []uint64{slotAt(f.a, 20, skipped), number(f.a, count, skipped)})
	require.Len(f, f.a.Do("eth_getLogs", devtest.Tx{"address": store.Address, "fromBlock": f.A.pinned.Number - 100}), 3)

	f.a.Do("evm_revert", id)
	require.Equal(f, first.BlockHash, blockAt(f.a, "latest").Hash)
	require.Nil(f, blockAt(f.a, skipped))
	f.a.Write(count)
}

func (f *forks) dumpOfTheOrigin() {
	plain := start(f, "--timestamp=1700000000", fmt.Sprint("--chains=", f.A.id))
	plain.a.Do("anvil_loadState", f.A.Do("anvil_dumpState"))
	ours, theirs := blockAt(plain.a, "latest"), blockAt(f.A.Client, "latest")
	require.Equal(f, []any{theirs.Number, theirs.Timestamp, uint64(999)}, []any{ours.Number, ours.Timestamp, slot(plain.a, 1)})
	plain.a.Write(countHere.With("from", plain.Accounts[2].Address))
}
