package gateway

import (
	"bytes"
	"encoding/json"
	"io"
	"math/big"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func paramOf(text string) param { return new(json.RawMessage(text)) }

func TestWhichCallsAreSimple(t *testing.T) {
	const to = `"to":"0x0100000000000000000000000000000000000000"`
	for text, want := range map[string]ethereum.CallMsg{
		`{}`:                            {},
		`{ ` + to + ` , "data":"0x12"}`: {To: &common.Address{1}, Data: []byte{0x12}},
		`{"data":"0x12","input":"0x12","gas":"0x5","value":"0x6","from":"0x0200000000000000000000000000000000000000"}`: {
			From: common.Address{2}, Data: []byte{0x12}, Gas: 5, Value: big.NewInt(6),
		},
	} {
		for _, block := range []param{nil, latestTag} {
			got, simple := simpleCall(question{call: paramOf(text), block: block})
			require.True(t, simple, text)
			require.Equal(t, want, got, text)
		}
	}
	for _, text := range []string{
		`null`, `[]`, `{"to":null}`, `{"to":""}`, `{"TO":"0x0100000000000000000000000000000000000000"}`, `{` + to + `,` + to + `}`,
		`{"data":"0x12","input":"0x13"}`, `{"data":"0x1"}`, `{"data":"0X12"}`, `{"d\u0061ta":"0x12"}`, `{"gas":"0x0"}`, `{"gas":5}`, `{"gas":"0x05"}`,
		`{"gasPrice":"0x1"}`, `{"nonce":"0x1"}`, `{"chainId":"0x1"}`, `{"accessList":[]}`, `{"data":"0x` + strings.Repeat("00", maxSimple/2) + `"}`,
	} {
		_, simple := simpleCall(question{call: paramOf(text)})
		require.False(t, simple, text)
	}
	call := paramOf(`{}`)
	for _, q := range []question{{}, {call: call, block: paramOf(`"pending"`)}, {call: call, block: paramOf(`"0x1"`)}, {call: call, state: call}, {call: call, header: call}} {
		_, simple := simpleCall(q)
		require.False(t, simple, q)
	}
}

// A simple call is what the gateway's other reader makes of it.
func FuzzSimpleCall(f *testing.F) {
	f.Add(`{"to":"0x0100000000000000000000000000000000000000","input":"0x12","gas":"0x5","value":"0x6"}`)
	f.Fuzz(func(t *testing.T, text string) {
		call, simple := simpleCall(question{call: paramOf(text)})
		if !simple {
			return
		}
		args := argsOf(paramOf(text))
		require.NotNil(t, args)
		require.Equal(t, []any{args.From, args.To, uint64(args.Gas), args.Input.String(), args.Value.ToInt().String()},
			[]any{call.From, call.To, call.Gas, "0x" + common.Bytes2Hex(call.Data), call.Value.String()})
	})
}

// The client and the engine are real, and a proxy counts the users' calls that reach the client.
func TestSimpleCallsAreAnsweredInOpNode(t *testing.T) {
	chain, catcher, jwt := enginetest.NewChain(chainA, 1), common.Address{0xca}, [32]byte{1}
	chain.Genesis.Alloc[catcher] = types.Account{Code: program.New().Call(nil, synccall.Want, 0, 0, 0, 0, 0).ReturnData([]byte{7}).Bytes(), Balance: common.Big0}
	node, err := embedded.Start(embedded.Config{Chain: chain.ID, Genesis: chain.Genesis, JWTSecret: jwt, HTTP: &embedded.Listen{}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, node.Close()) })
	e, err := stock.Dial(t.Context(), stock.Config{Rollup: chain.Rollup, Auth: node.AuthHTTPEndpoint(), JWT: jwt, Public: node.HTTPEndpoint(), Log: testflags.Log(t)})
	require.NoError(t, err)
	t.Cleanup(e.Close)
	target, err := url.Parse(node.HTTPEndpoint())
	require.NoError(t, err)
	var reached atomic.Int64
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		body, _ := io.ReadAll(r.In.Body)
		reached.Add(int64(bytes.Count(body, []byte(`"eth_call"`))))
		r.Out.Body = io.NopCloser(bytes.NewReader(body))
	}})
	t.Cleanup(proxy.Close)
	c, err := Dial(proxy.URL)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := newWorld(t, func(cfg *Config) { cfg.Clients[chainA], cfg.Engines[chainA] = c, e })

	returns := map[string]any{"data": hexutil.Bytes(program.New().ReturnData([]byte{5}).Bytes())}
	require.Equal(t, "0x05", w.ask("eth_call", returns, "latest"))
	w.locked(func() { w.answer = &synccall.Answer{Succeeded: true, ReturnData: []byte{6}} })
	require.Equal(t, "0x06", w.ask("eth_call", map[string]any{"to": catcher}), "it is remote, though it catches the signal")
	require.Zero(t, reached.Load())

	require.ErrorContains(t, w.fails("eth_call", map[string]any{"to": enginetest.Fail}), "execution reverted")
	require.Equal(t, "0x05", w.ask("eth_call", returns, "0x0"))
	w.pool.SetSyncChains(nil)
	require.Equal(t, "0x07", w.ask("eth_call", map[string]any{"to": catcher}), "the chain has no remote calls")
	require.EqualValues(t, 3, reached.Load())
}
