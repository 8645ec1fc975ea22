package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyIndexersTraceAtAnUnboundedClient(t *testing.T) {
	const tracer, hash = `{"tracer":"callTracer"}`, `"0x0000000000000000000000000000000000000000000000000000000000000001"`
	const stranger, loopback, indexer = "192.0.2.1:1", "127.0.0.1:1", "trusted:192.0.2.2:1"
	lacksMethod := handled(func(out http.ResponseWriter, id json.RawMessage) {
		fmt.Fprintf(out, `{"id":%s,"error":{"code":-32601,"message":"Method not found"}}`, id)
	})
	for method, given := range map[string]string{
		"debug_traceBlockByNumber": `"0x1",` + tracer, "debug_traceBlockByHash": hash + "," + tracer,
		"debug_traceTransaction": hash + "," + tracer, "debug_traceCall": `{},"0x1",` + tracer,
	} {
		w := newWorld(t)
		w.pool.SetSyncChains(nil)
		w.set(method, object{"type": "CALL"})
		trace := func(from string) (answer string, passed bool) {
			body := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q,"params":[%s]}`, method, given)
			r, out := httptest.NewRequestWithContext(t.Context(), http.MethodPost, w.url, strings.NewReader(body)), httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/json")
			r.RemoteAddr = from
			w.gateway.ServeHTTP(out, r)
			w.locked(func() {
				passed = w.asked[method] > 0
				clear(w.asked)
			})
			return out.Body.String(), passed
		}
		answer, _ := trace(stranger)
		require.Contains(t, answer, "CALL", method)

		w.set("debug_traceMemory", lacksMethod) // the client has restarted as another program
		for _, from := range []string{stranger, loopback} {
			answer, passed := trace(from)
			require.Contains(t, answer, "--shared-sequencer.rpc.trusted", method)
			require.False(t, passed, method)
		}
		answer, _ = trace(indexer)
		require.Contains(t, answer, "CALL", method)

		for _, unknown := range []any{status(http.StatusBadGateway), nil} {
			w.set("debug_traceMemory", unknown)
			answer, passed := trace(stranger)
			require.Contains(t, answer, "does not answer", method)
			require.False(t, passed, method)
		}
	}
}
