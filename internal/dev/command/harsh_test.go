package command

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// loggedKeys returns those that store has logged.
func loggedKeys(c *devtest.Client, filter devtest.Tx) (all []uint64) {
	for _, l := range devtest.Ask[[]types.Log](c, "eth_getLogs", filter.With("address", store.Address)) {
		all = append(all, l.Topics[0].Big().Uint64())
	}
	return all
}

func hashOf(c *devtest.Client, number hexutil.Uint64) common.Hash {
	return devtest.Ask[common.Hash](c, "eth_call", devtest.Call(blockHash.Address, words(uint64(number))), "latest")
}

// passingFaults gives each fault to a read, a remote write, and each kind of question about the past. All need the origin anew.
func (f *forks) passingFaults() {
	stored, n := f.onB(store), f.A.pinned.Number
	head := blockAt(f.a, "latest").Number
	key := uint64(0)
	for name, start := range passingFaults(f.A) {
		key++
		old := n - hexutil.Uint64(key)
		for _, request := range []func(){
			func() { require.Equal(f, 1000+key, slot(f.a, key), name) },
			func() { f.a.Write(through(devtest.Catch, stored, words(key, 7))) },
			func() { require.Equal(f, blockAt(f.A.Client, old).Hash, hashOf(f.a, old), name) },
			func() { require.Equal(f, blockAt(f.A.Client, n-100), blockAt(f.a, n-100), name) },
			func() {
				require.Len(f, devtest.Ask[struct{ GasUsedRatio []any }](f.a, "eth_feeHistory", "0x3", n).GasUsedRatio, 3, name)
			},
			func() { require.Equal(f, f.A.old, f.a.Receipt(f.A.old.TxHash), name) },
			func() { require.Equal(f, []uint64{77}, loggedKeys(f.a, devtest.Tx{"fromBlock": n - 30}), name) },
		} {
			f.A.fail(start())
			f.B.fail(start())
			request()
		}
		require.EqualValues(f, 7, slot(f.b, key), name)
	}
	require.Equal(f, head+hexutil.Uint64(key), blockAt(f.a, "latest").Number, "each write is mined once")

	f.A.fail(limiting(time.Minute, refusing(http.StatusTooManyRequests)))
	require.EqualValues(f, 1038, slot(f.a, 38), "a limit for a minute")
	printed := f.failures.take()
	require.Contains(f, printed, "waiting for the origin at 127.0.0.1")
	require.NotRegexp(f, secret+"|has failed", printed)

	f.A.takeAsked()
	f.A.fail(limiting(time.Minute, tooManyRequests("60")))
	require.EqualValues(f, 1039, slot(f.a, 39))
	require.Len(f, f.A.takeAsked(), 2, "it stays away for as long as it is asked to")
}

func (f *forks) ranges() {
	n := f.A.pinned.Number
	f.a.Write(storing(88, 1))
	for _, provider := range []fault{nil, frugal} {
		f.A.fail(provider)
		require.Equal(f, []uint64{77, 88}, loggedKeys(f.a, devtest.Tx{"fromBlock": n - 100}))
		require.Equal(f, []uint64{77}, loggedKeys(f.a, devtest.Tx{"blockHash": f.A.old.BlockHash}))
		require.Equal(f, []uint64{77}, loggedKeys(f.a, devtest.Tx{"fromBlock": n - 30, "topics": []any{[]any{word(77), word(78)}}}))

		for _, last := range []hexutil.Uint64{n + 2, n + 1, n, n - 1} {
			history := devtest.Ask[struct {
				OldestBlock          hexutil.Uint64
				BaseFeePerGas        []*hexutil.Big
				GasUsedRatio, Reward []any
			}](f.a, "eth_feeHistory", "0xa", last, []int{50})
			require.Equal(f, last-9, history.OldestBlock)
			require.Equal(f, []int{11, 10, 10}, []int{len(history.BaseFeePerGas), len(history.GasUsedRatio), len(history.Reward)})
			for i := range hexutil.Uint64(10) {
				require.Equal(f, blockAt(f.a, last-9+i).BaseFeePerGas, history.BaseFeePerGas[i])
			}
		}
	}
	requireBlames(f, f.A, "name a later fromBlock.*10 block range", f.a.Try("eth_getLogs", devtest.Tx{"fromBlock": n - 5000}))
}

var (
	b20Token, b20Factory = common.HexToAddress("0xB200000000000000000000000000000000000001"), common.HexToAddress("0xB20f000000000000000000000000000000000000")
	arbSys               = common.HexToAddress("0x64")
	// nativeCode is what chains show of their precompiles.
	nativeCode = map[common.Address]string{b20Token: "0xef", arbSys: "0xfe"}
)

func (f *forks) precompiles() {
	refused := func(c *devtest.Client, native common.Address, chain uint64, tx devtest.Tx) {
		for _, method := range []string{"eth_call", "eth_estimateGas", "eth_sendTransaction"} {
			require.ErrorContains(f, c.Try(method, tx.With("from", firstUser).With("gas", "0x80000")), fmt.Sprintf("%s is a precompile of chain %d", native, chain))
		}
	}
	remoteFactory := f.onB(devtest.Contract{Address: b20Factory})
	head := blockAt(f.a, "latest")
	for native, code := range nativeCode {
		refused(f.a, native, 10, devtest.Call(native, nil))
		refused(f.a, native, 10, through(devtest.Catch, native, nil))
		require.Equal(f, code, f.a.Do("eth_getCode", native, "latest"))
	}
	refused(f.a, b20Factory, 8453, through(devtest.Catch, remoteFactory, []byte{1}))
	require.Equal(f, "0x", f.b.Do("eth_getCode", b20Factory, "latest"))
	require.Equal(f, head, blockAt(f.a, "latest"))

	f.a.Write(devtest.Call(b20Factory, nil)) // only Base has it
	f.a.Do("anvil_setCode", b20Token, hexutil.Bytes(store.Code))
	f.a.Write(devtest.Call(b20Token, words(1, 2)))
}

func TestCacheKeepsOnlyWhatTheHashDetermines(t *testing.T) {
	o := smallOrigin(t)
	n := o.pinned.Number
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	search, oldSearch := devtest.Tx{"fromBlock": n - 30}, devtest.Tx{"fromBlock": "0x0", "toBlock": n - 100}
	nonce := func(r *running, at hexutil.Uint64) any { return r.a.Do("eth_getTransactionCount", firstUser, at) }

	first := start(t, "--fork", o.at(n))
	o.fail(only("eth_getLogs", answering(`"result":[]`)))
	loggedKeys(first.a, search)
	loggedKeys(first.a, oldSearch)
	o.fail(only("eth_getTransactionCount", answering(`"result":"0x63"`)))
	nonce(first, n-100)
	o.fail(only("eth_call", erring(-32000, "your plan has reverted")))
	require.Error(t, first.a.Try("eth_call", devtest.Call(store.Address, words(1)), n))
	o.fail(either(frugal, only("eth_getStorageAt", answering(fmt.Sprintf(`"result":%q`, word(5))))))
	slot(first.a, 2)

	o.fail(nil)
	second := start(t, "--fork", o.at(n))
	require.Equal(t, []uint64{77}, loggedKeys(second.a, search))
	require.Equal(t, "0x0", nonce(second, n-100))
	require.Equal(t, []uint64{1001, 1002}, []uint64{slotAt(second.a, 1, n), slot(second.a, 2)})
	o.takeAsked()
	loggedKeys(second.a, oldSearch)
	require.Equal(t, []string{"eth_getLogs"}, o.takeAsked())
}

// The provider knows the fork's branch only by its hashes, as after a reorg.
func TestForkKeepsItsBranch(t *testing.T) {
	o, rival := smallOrigin(t), ourChain(t, 10, 1605, 1_750_000_001)
	rival.Do("anvil_setCode", store.Address, hexutil.Bytes(store.Code))
	replacing := rival.Write(storing(66, 1))
	rival.Do("anvil_mine", 8)
	n := o.pinned.Number
	reorged := func(w http.ResponseWriter, c *call) bool {
		if c.Method == "eth_getBlockByHash" && !c.mentions(replacing.BlockHash.Hex()) || c.mentions("blockHash") || c.mentions(o.old.TxHash.Hex()) {
			return false
		}
		args := make([]any, len(c.Params))
		for i, p := range c.Params {
			args[i] = p
		}
		return answering(`"result":`+string(devtest.Ask[json.RawMessage](rival, c.Method, args...)))(w, c)
	}
	r := forked(t, "--fork", o.at(n))
	o.fail(reorged)
	require.Equal(t, blockAt(o.Client, n-3).Hash, hashOf(r.a, n-3))
	require.Equal(t, blockAt(o.Client, n-4), blockAt(r.a, n-4))
	require.EqualValues(t, 1001, slotAt(r.a, 1, n-2))
	require.Equal(t, []uint64{77}, loggedKeys(r.a, devtest.Tx{"fromBlock": n - 30}))
	require.Equal(t, o.old, r.a.Receipt(o.old.TxHash))
	require.Nil(t, r.a.Receipt(replacing.TxHash))
	require.Nil(t, r.a.Do("eth_getBlockByHash", replacing.BlockHash, false))

	o.fail(either(frugal, reorged))
	requireBlames(t, o, "after a reorg, fork another block", r.a.Try("eth_getStorageAt", store.Address, "0x2", "latest"))
}

func TestForkStartsThroughFaults(t *testing.T) {
	o := smallOrigin(t)
	all := passingFaults(o)
	for _, name := range []string{"Retry-After in seconds", "redirect 301"} {
		o.fail(either(all[name](), frugal))
		require.EqualValues(t, 1003, slot(forked(t, "--fork", o.at(o.pinned.Number)).a, 3), name)
	}
	o.fail(only("eth_getBlockByNumber", limiting(time.Second, func(w http.ResponseWriter, c *call) bool { return !c.mentions("latest") && null(w, c) })))
	forked(t, "--fork", o.at(o.pinned.Number))
	o.fail(nil)
	err := execute(t.Context(), io.Discard, io.Discard, "--port=0", "--fork", o.at(o.pinned.Number+1))
	require.ErrorContains(t, err, fmt.Sprintf("it has no block %d, and its newest is %d", o.pinned.Number+1, o.pinned.Number))
}

func TestMessageFromBeforeTheForkIsRefusedByName(t *testing.T) {
	live := deployed(t, "--no-relay")
	message := live.a.Write(messageTo(devtest.Counter)).Logs[0]
	sent := live.b.Head()
	key, err := crypto.ToECDSA(live.Accounts[1].PrivateKey)
	require.NoError(t, err)
	relayer, err := relay.New(key, relay.DefaultConfig())
	require.NoError(t, err)
	raw, err := relayer.Transaction(902, engine.Header{BaseFee: sent.BaseFee, GasLimit: sent.GasLimit}, 0, 901, sequence.Slot(sent.Time), message)
	require.NoError(t, err)
	r := forked(t, "--fork", live.a.URL, "--fork", live.b.URL)
	require.ErrorContains(t, r.b.Try("eth_sendRawTransaction", hexutil.Bytes(raw)), "of chain 901, before the fork")
}
