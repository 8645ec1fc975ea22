package wallet

import (
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"errors"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	chainA = sequence.ChainID(901)
	chainB = sequence.ChainID(902)
)

var secret = common.HexToHash("0x5ec2e7")

// publicRPC answers with fixed results, and remembers what it was asked.
type publicRPC struct {
	answers map[string]any // an error, a result, or a function of the params
	params  map[string][]any
}

func (p *publicRPC) CallContext(_ context.Context, out any, method string, params ...any) error {
	p.params[method] = params
	answer, ok := p.answers[method]
	if f, ok := answer.(func([]any) any); ok {
		answer = f(params)
	}
	if err, failed := answer.(error); failed {
		return err
	}
	if !ok {
		return &ethrpc.CallError{Code: -32601, Message: method + " is not there"}
	}
	data, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, out)
}

// world is a server with a user, whose nonce is 7 on both chains.
type world struct {
	t      *testing.T
	url    string
	chains map[sequence.ChainID]*publicRPC
	now    time.Time
	key    *ecdsa.PrivateKey
	user   common.Address
	tip    atomic.Int64
}

func newWorld(t *testing.T) *world {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	w := &world{t: t, chains: map[sequence.ChainID]*publicRPC{}, now: time.Unix(1000, 0), key: key, user: crypto.PubkeyToAddress(key.PublicKey)}
	cfg := Config{
		Chains: map[sequence.ChainID]Chain{}, Pool: bundlepool.New(bundlepool.DefaultConfig(chainA, chainB), log.New()),
		Now: func() time.Time { return w.now }, Log: log.New(),
		Tips: func([]sequence.ChainID) []client.Tips {
			return []client.Tips{{Suggested: (*hexutil.Big)(big.NewInt(w.tip.Load()))}}
		},
	}
	for _, id := range []sequence.ChainID{chainA, chainB} {
		w.chains[id] = &publicRPC{params: map[string][]any{}, answers: map[string]any{
			"eth_getTransactionCount": "0x7", "eth_getBalance": "0x64", "eth_estimateGas": "0x5208", "eth_getTransactionByHash": nil,
		}}
		cfg.Chains[id] = w.chains[id]
	}
	handler, err := New(cfg)
	require.NoError(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	w.url = server.URL
	return w
}

// call calls a method at the RPC that a wallet has for a chain.
func (w *world) call(chain sequence.ChainID, out any, method string, params ...any) error {
	c, err := gethrpc.Dial(w.url + Path + secret.Hex() + "/" + chain.String())
	require.NoError(w.t, err)
	defer c.Close()
	return c.Call(out, method, params...)
}

func (w *world) ask(chain sequence.ChainID, method string, params ...any) (out any) {
	w.t.Helper()
	require.NoError(w.t, w.call(chain, &out, method, params...))
	return out
}

// sign signs a transfer of 1 wei.
func (w *world) sign(chain sequence.ChainID, nonce uint64, fee int64) *types.Transaction {
	return types.MustSignNewTx(w.key, signer(chain), &types.DynamicFeeTx{
		ChainID: chain.ID().ToBig(), Nonce: nonce, To: &common.Address{1}, Value: big.NewInt(1), Gas: 21000, GasFeeCap: big.NewInt(fee), GasTipCap: big.NewInt(1),
	})
}

func encoded(t *testing.T, tx *types.Transaction) string {
	data, err := tx.MarshalBinary()
	require.NoError(t, err)
	return hexutil.Encode(data)
}

func (w *world) send(chain sequence.ChainID, tx *types.Transaction) error {
	return w.call(chain, nil, "eth_sendRawTransaction", encoded(w.t, tx))
}

// codeOf is the code of an error that the server answered with, 0 if it has none.
func codeOf(err error) int {
	if coded, ok := errors.AsType[gethrpc.Error](err); ok {
		return coded.ErrorCode()
	}
	return 0
}

func TestTransactionsBecomeABundle(t *testing.T) {
	w := newWorld(t)
	w.ask(chainA, "session_open")
	first, second, other := w.sign(chainA, 7, 10), w.sign(chainB, 7, 10), w.sign(chainA, 8, 10)
	require.Equal(t, first.Hash().Hex(), w.ask(chainA, "eth_sendRawTransaction", encoded(t, first)))
	require.NoError(t, w.send(chainB, second))
	w.ask(chainB, "session_relay")
	require.NoError(t, w.send(chainA, other))
	item := func(chain string, tx *types.Transaction) any {
		return map[string]any{"chainId": chain, "tx": encoded(t, tx)}
	}
	relayed := map[string]any{"chainId": "0x386", "relay": true}
	require.Equal(t, []any{item("0x385", first), item("0x386", second), relayed, item("0x385", other)}, w.ask(chainB, "session_items"))

	require.Equal(t, "0x9", w.ask(chainA, "eth_getTransactionCount", w.user, "pending"))
	require.Equal(t, "0x8", w.ask(chainB, "eth_getTransactionCount", w.user, "pending"))
	require.Equal(t, "0x7", w.ask(chainA, "eth_getTransactionCount", w.user, "latest"))
	require.Equal(t, "0x7", w.ask(chainA, "eth_getTransactionCount", common.Address{2}, "pending"))
	found := w.ask(chainA, "eth_getTransactionByHash", other.Hash()).(map[string]any)
	require.Equal(t, strings.ToLower(w.user.Hex()), found["from"])
	require.Contains(t, found, "blockHash")
	require.Nil(t, found["blockHash"])

	// Wallets send again what has no receipt, and raise the fee.
	require.NoError(t, w.send(chainA, first))
	require.ErrorContains(t, w.send(chainA, w.sign(chainA, 7, 9)), "underpriced")
	faster := w.sign(chainA, 7, 11)
	require.NoError(t, w.send(chainA, faster))
	require.Equal(t, []any{item("0x385", faster), item("0x386", second), relayed, item("0x385", other)}, w.ask(chainA, "session_items"))

	for _, c := range w.chains {
		require.NotContains(t, c.params, "eth_sendRawTransaction")
	}
	w.ask(chainA, "session_open")
	require.Empty(t, w.ask(chainA, "session_items"))
}

func TestAnswersAfterTheBundle(t *testing.T) {
	w := newWorld(t)
	w.ask(chainA, "session_open")
	require.Equal(t, "0x64", w.ask(chainA, "eth_getBalance", w.user, "latest"))
	require.NoError(t, w.send(chainA, w.sign(chainA, 7, 10)))
	results := func(last map[string]any) { w.simulates(chainA, func(block) any { return last }) }

	results(map[string]any{"returnData": common.BigToHash(big.NewInt(0x2a)).Hex()})
	require.Equal(t, "0x2a", w.ask(chainA, "eth_getBalance", w.user, "latest"))
	require.Equal(t, "0x64", w.ask(chainA, "eth_getBalance", w.user, "0x5"), "an old block does not have the bundle")
	require.Equal(t, "0x64", w.ask(chainB, "eth_getBalance", w.user, "latest"), "the bundle has nothing on this chain")

	results(map[string]any{"gasUsed": "0x1000", "returnData": "0x1234"})
	call := map[string]any{"from": w.user, "to": common.Address{3}, "data": "0x12", "maxFeePerGas": "0x1", "nonce": "0x8"}
	require.Equal(t, "0x1800", w.ask(chainA, "eth_estimateGas", call))
	require.Equal(t, "0x1234", w.ask(chainA, "eth_call", call, "latest"))
	asked, err := json.Marshal(w.chains[chainA].params["eth_simulateV1"][0])
	require.NoError(t, err)
	var blocks struct {
		BlockStateCalls []struct{ Calls []map[string]any }
	}
	require.NoError(t, json.Unmarshal(asked, &blocks))
	calls := blocks.BlockStateCalls[0].Calls
	require.Len(t, calls, 2)
	require.Equal(t, "0x1", calls[0]["value"], "the held transfer")
	require.Equal(t, map[string]any{"from": strings.ToLower(w.user.Hex()), "to": strings.ToLower(common.Address{3}.Hex()), "data": "0x12"}, calls[1])

	results(map[string]any{"error": ethrpc.CallError{Code: 3, Message: "execution reverted: why", Data: "0x08c379a0"}})
	for _, method := range []string{"eth_call", "eth_estimateGas"} {
		err := w.call(chainA, nil, method, call)
		require.EqualError(t, err, "execution reverted: why")
		require.Equal(t, 3, codeOf(err))
		with, ok := errors.AsType[gethrpc.DataError](err)
		require.True(t, ok)
		require.Equal(t, "0x08c379a0", with.ErrorData())
	}

	// Once the chain has the bundle's nonces, it has run.
	w.chains[chainA].answers["eth_getTransactionCount"] = "0x8"
	require.Equal(t, "0x64", w.ask(chainA, "eth_getBalance", w.user, "latest"))
	require.Equal(t, "0x8", w.ask(chainA, "eth_getTransactionCount", w.user, "pending"))
	require.ErrorContains(t, w.send(chainA, w.sign(chainA, 8, 10)), "it has run")
}

func TestBundleThatFails(t *testing.T) {
	w := newWorld(t)
	w.ask(chainA, "session_open")
	require.NoError(t, w.send(chainA, w.sign(chainA, 7, 10)))
	w.chains[chainA].answers["eth_simulateV1"] = []any{map[string]any{"timestamp": "0x1", "calls": []any{
		map[string]any{"error": ethrpc.CallError{Code: 3, Message: "execution reverted: too late", Data: "0x"}}, map[string]any{"returnData": "0x2a"},
	}}}
	err := w.call(chainA, nil, "eth_estimateGas", map[string]any{"to": common.Address{3}})
	require.EqualError(t, err, "transaction 1 of the bundle on chain 901 fails: execution reverted: too late")

	w.ask(chainB, "session_relay")
	w.simulates(chainA, func(block) any {
		return result{Error: &ethrpc.CallError{Code: 3, Message: "execution reverted", Data: "0x"}}
	})
	require.ErrorContains(t, w.call(chainB, nil, "eth_getBalance", w.user), "on chain 901 fails", "the message to relay was never sent")
}

func TestRefusals(t *testing.T) {
	w := newWorld(t)
	require.ErrorContains(t, w.send(chainA, w.sign(chainA, 7, 10)), "no bundle is being made here")
	require.Equal(t, rpc.CodeUnknownBundle, codeOf(w.call(chainA, nil, "session_items")))
	w.ask(chainA, "session_open")
	require.ErrorContains(t, w.send(chainA, w.sign(chainB, 7, 10)), "not signed for chain 901")
	require.ErrorContains(t, w.send(chainA, w.sign(chainA, 6, 10)), "nonce too low: next nonce 7, tx nonce 6")
	require.ErrorContains(t, w.send(chainA, w.sign(chainA, 8, 10)), "nonce too high: next nonce 7, tx nonce 8: the wallet waits")
	require.ErrorContains(t, w.call(chainA, nil, "eth_sendRawTransaction", "0x1234"), "not a signed transaction")
	require.ErrorContains(t, w.call(chainA, nil, "session_relay"), "needs an item on another chain before it")
	for _, method := range []string{"debug_traceTransaction", "admin_peers", "engine_getPayloadV4", "eth_sign", "miner_setGasLimit", "txpool_content"} {
		err := w.call(chainA, nil, method)
		require.Equal(t, -32601, codeOf(err), "%s: %v", method, err)
	}

	w.chains[chainA].answers["eth_getBalance"] = errors.New("Post http://user:password@node")
	err := w.call(chainA, nil, "eth_getBalance", w.user)
	require.EqualError(t, err, "the public RPC of chain 901 does not answer eth_getBalance")

	none := httptest.NewRecorder()
	(&server{}).route(nil).ServeHTTP(none, httptest.NewRequest(http.MethodPost, Path+secret.Hex()+"/901", nil))
	require.Contains(t, none.Body.String(), "--shared-sequencer.wallets")

	w.now = w.now.Add(lifetime)
	require.ErrorContains(t, w.send(chainA, w.sign(chainA, 7, 10)), "no bundle is being made here")

	for path, want := range map[string]string{
		Path + "0x12/901": "expected the path", Path + secret.Hex(): "expected the path", Path + secret.Hex() + "/903": "expected one of [901 902]",
	} {
		r := httptest.NewRecorder()
		s := &server{Config: Config{Chains: map[sequence.ChainID]Chain{chainA: w.chains[chainA], chainB: w.chains[chainB]}}}
		s.route(nil).ServeHTTP(r, httptest.NewRequest(http.MethodPost, path, nil))
		require.Equal(t, http.StatusNotFound, r.Code)
		require.Contains(t, r.Body.String(), want)
	}
}

// docs/limits.md states this limit.
func TestLimitOfBatches(t *testing.T) {
	c, err := gethrpc.Dial(newWorld(t).url + Path + secret.Hex() + "/" + chainA.String())
	require.NoError(t, err)
	defer c.Close()
	batch := slices.Repeat([]gethrpc.BatchElem{{Method: "eth_getTransactionCount", Args: []any{common.Address{1}, "latest"}, Result: new(string)}}, 101)
	require.NoError(t, c.BatchCall(batch))
	require.ErrorContains(t, batch[0].Error, "batch too large")
	require.NoError(t, c.BatchCall(batch[1:]))
	require.NoError(t, batch[100].Error)
}

func TestLimitOfSessions(t *testing.T) {
	now := time.Unix(1000, 0)
	s := newSessions(func() time.Time { return now })
	id := func(n int) common.Hash { return common.BigToHash(big.NewInt(int64(n))) }
	for n := range maxOfOneSource {
		require.NoError(t, s.open(id(n), "203.0.113.1:5"))
	}
	require.ErrorIs(t, s.open(id(maxOfOneSource), "203.0.113.1:6"), errFull)
	require.NoError(t, s.open(id(0), "203.0.113.1:6"), "in the place of its own")
	for n := maxOfOneSource; n < maxSessions; n++ {
		require.NoError(t, s.open(id(n), "127.0.0.1:5"), "a proxy has its own limits")
	}
	require.ErrorIs(t, s.open(id(maxSessions), "127.0.0.1:5"), errFull)
	now = now.Add(lifetime)
	require.NoError(t, s.open(id(maxSessions), "203.0.113.1:6"))
	require.Len(t, s.all, 1)

	s.all[id(maxSessions)].size = maxBytes
	require.NoError(t, s.open(id(1), "127.0.0.1:5"))
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	tx := types.MustSignNewTx(key, signer(chainA), &types.DynamicFeeTx{ChainID: chainA.ID().ToBig()})
	require.ErrorIs(t, s.add(id(1), item{chain: chainA, tx: tx}, func([]item) error { return nil }), errFull)
}
