package synccall_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// clientKind is what stands behind a gateway.
type clientKind string

const (
	ownEngine   clientKind = "this node's engine"
	oldRelease  clientKind = "the op-geth of v0.1.4"
	otherClient clientKind = "another client than the engine"
)

// wires are a node's connections to one execution client, for all that users cause. They make it look old, foreign or sick.
type wires struct {
	public, auth string // URLs
	held         atomic.Int64
	sessionCalls atomic.Int64
	requests     atomic.Int64 // to the public RPC, where a batch is one

	mu sync.Mutex
	ailments
	kind clientKind
	// generous has the client say that it gives an eth_call 600 million gas.
	generous atomic.Bool
}

// ailments are all absent in the zero value.
type ailments struct {
	refuses *rand.Rand    // draws which requests
	hangs   chan struct{} // until this is closed
	away    bool          // as during a restart
	lagsAt  uint64        // the public RPC's head
}

func newWires(t *testing.T, public, auth string) *wires {
	w := &wires{kind: ownEngine}
	serve := func(to string) string {
		proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(to)))
		proxy.Transport = ethrpc.Transport // without gzip
		proxy.ErrorHandler = func(out http.ResponseWriter, _ *http.Request, _ error) { out.WriteHeader(http.StatusBadGateway) }
		server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if body := w.intercept(out, r, to == public); body != nil {
				r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
				proxy.ServeHTTP(out, r)
			}
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	w.public, w.auth = serve(public), serve(auth)
	t.Cleanup(func() { w.suffer(ailments{}) })
	return w
}

func (w *wires) become(kind clientKind) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.kind = kind
}

func (w *wires) suffer(a ailments) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hangs != nil {
		close(w.hangs)
	}
	w.ailments = a
}

var withoutNewerMethods = strings.NewReplacer(
	"engine_poolOffer", "engine_unknown", "engine_watchCall", "engine_unknown", "engine_sessionIncludeAll", "engine_unknown", `"unlimited"`, `"unknown"`)

var newestTags = regexp.MustCompile(`"latest"|"pending"`)

// intercept answers a request, or returns the body to pass on.
func (w *wires) intercept(out http.ResponseWriter, r *http.Request, public bool) []byte {
	body, _ := io.ReadAll(r.Body)
	var call struct {
		ID     json.RawMessage
		Method string
	}
	json.Unmarshal(body, &call)
	if call.Method == "engine_sessionDiscard" { // it comes at any time, and would take a draw
		return body
	}
	if strings.HasPrefix(call.Method, "engine_session") {
		w.sessionCalls.Add(1)
	}
	if public {
		w.requests.Add(1)
	}
	answer := func(rest string) { fmt.Fprintf(out, `{"jsonrpc":"2.0","id":%s,%s}`, call.ID, rest) }
	w.mu.Lock()
	now, kind, refusal := w.ailments, w.kind, -1
	if now.refuses != nil {
		refusal = now.refuses.Intn(16)
	}
	w.mu.Unlock()
	switch {
	case now.hangs != nil:
		w.held.Add(1)
		<-now.hangs
		panic(http.ErrAbortHandler)
	case now.away:
		panic(http.ErrAbortHandler)
	case refusal == 0 && (public || !strings.HasPrefix(call.Method, "engine_session")):
		out.WriteHeader(http.StatusServiceUnavailable)
	case refusal == 1 && public:
		out.WriteHeader(http.StatusTooManyRequests)
	case refusal == 2 && public:
		answer(`"error":{"code":-32005,"message":"slow down"}`)
	case now.lagsAt > 0 && public && call.Method == "eth_blockNumber":
		answer(fmt.Sprintf(`"result":"%#x"`, now.lagsAt))
	case now.lagsAt > 0 && public:
		return newestTags.ReplaceAll(body, fmt.Appendf(nil, `"%#x"`, now.lagsAt))
	case w.generous.Load() && call.Method == "eth_call" && !bytes.Contains(body, []byte(`"to"`)):
		answer(fmt.Sprintf(`"result":"0x%064x"`, 600_000_000))
	case kind == otherClient && !public && call.Method == "eth_uninstallFilter":
		answer(`"result":false`)
	case kind == oldRelease:
		return []byte(withoutNewerMethods.Replace(string(body)))
	default:
		return body
	}
	return nil
}
