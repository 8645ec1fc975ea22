package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func (w *world) link() *link { return w.gateway.measurers[0].link }

func TestEnginesAnswersCount(t *testing.T) {
	const large = 2 * ration.SmallAnswer
	for _, watched := range []engine.WatchedCall{{Result: make([]byte, large)}, {Failure: &gethrpc.JsonError{Code: codeReverted, Data: strings.Repeat("0", large)}}} {
		w := newWorld(t)
		w.locked(func() { w.tried, w.watched = new(engine.Tried), &watched })
		socket := w.socket()
		defer socket.Close()
		require.NoError(t, w.link().held.Hold(t.Context(), ration.MaxHeld))
		call := map[string]any{"to": user}
		require.ErrorContains(t, w.fails("eth_call", call), "429 Too Many Requests")
		require.ErrorContains(t, socket.Call(nil, "eth_call", call), "too many large answers")
		require.Equal(t, "0x64", w.ask("eth_blockNumber"))
	}
}

// Its callers hang up as soon as the client works for them, which a client's tracer does not notice.
func TestTracersHavePlaces(t *testing.T) {
	const tracer, hash = `{"tracer":"callTracer"}`, `"0x0000000000000000000000000000000000000000000000000000000000000001"`
	params := map[string]string{
		"debug_traceBlockByNumber": `"0x1",` + tracer, "debug_traceBlockByHash": hash + "," + tracer,
		"debug_traceTransaction": hash + "," + tracer, "debug_traceCall": `{},"0x1",` + tracer,
	}
	for method, given := range params {
		var running, abandoned atomic.Int64
		end := make(chan struct{})
		tracing := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			var request struct{ Method string }
			if json.NewDecoder(r.Body).Decode(&request) == nil && request.Method == method {
				running.Add(1)
				<-end
			}
			if request.Method == "debug_traceMemory" {
				fmt.Fprint(out, `{"id":1,"result":"0x1"}`)
				return
			}
			fmt.Fprint(out, `{"id":1,"result":{}}`)
		}))
		w := newWorld(t, func(cfg *Config) {
			c, err := Dial(tracing.URL)
			require.NoError(t, err)
			cfg.Clients = map[sequence.ChainID]*Client{chainA: c}
		})
		w.pool.SetSyncChains(nil)
		trace := func(ctx context.Context, from string) string {
			body := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q,"params":[%s]}`, method, given)
			r, out := httptest.NewRequestWithContext(ctx, http.MethodPost, w.url, strings.NewReader(body)), httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/json")
			r.RemoteAddr = from
			w.gateway.ServeHTTP(out, r)
			return out.Body.String()
		}
		impatient, hangUp := context.WithCancel(t.Context())
		for i := range int64(tracePlaces) {
			from := fmt.Sprintf("192.0.2.%d:1", i/2)
			go func(ctx context.Context) {
				trace(ctx, from)
				abandoned.Add(1)
			}(impatient)
			wait.Until(t, func() bool { return running.Load() == i+1 })
		}
		hangUp()
		require.Contains(t, trace(impatient, "192.0.2.9:1"), "4 traces and simulations are running", method)
		require.ErrorContains(t, w.link().traces.Do(impatient, nil), "are running")
		require.Zero(t, abandoned.Load(), method)
		close(end)
		require.Contains(t, trace(t.Context(), "192.0.2.0:1"), `"result"`, method)
		tracing.Close()
	}
}

func TestHugeNumbersReachNoClient(t *testing.T) {
	w, huge := newWorld(t), new(big.Int).Lsh(common.Big1, 256)
	for name, inner := range map[string]types.TxData{
		"chain ID": &types.DynamicFeeTx{ChainID: huge}, "signature's v": &types.AccessListTx{V: huge}, "signature's r": &types.LegacyTx{R: huge},
		"signature's s": &types.DynamicFeeTx{S: huge}, "value": &types.LegacyTx{Value: huge}, "fee cap": &types.LegacyTx{GasPrice: huge},
		"tip": &types.DynamicFeeTx{GasTipCap: huge},
	} {
		raw, err := types.NewTx(inner).MarshalBinary()
		require.NoError(t, err)
		for _, method := range []string{"eth_sendRawTransaction", "eth_sendRawTransactionSync", "eth_sendRawTransactionConditional"} {
			require.EqualError(t, w.fails(method, hexutil.Bytes(raw)), "the transaction is refused: its "+name+" has 257 bits, expected at most 256")
		}
	}
	w.locked(func() { require.Empty(t, w.asked) })
}
