package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// defect is how a provider answers wrongly.
type defect struct {
	delay  time.Duration
	status int           // that it answers instead
	head   func() uint64 // the newest block that it knows
}

// provider stands between one op-node and L1's execution client, or its beacon node.
type provider struct {
	*httptest.Server
	target string
	proxy  *httputil.ReverseProxy
	defect atomic.Pointer[defect]
}

func newProvider(target string) (*provider, error) {
	to, err := url.Parse(target)
	if err != nil {
		return nil, err
	}
	p := &provider{target: target, proxy: httputil.NewSingleHostReverseProxy(to)}
	p.proxy.ErrorLog = log.New(io.Discard, "", 0)
	p.Server = httptest.NewServer(p)
	return p, nil
}

// spoil gives the provider a defect until ctx ends.
func (p *provider) spoil(ctx context.Context, d defect) {
	p.defect.Store(&d)
	<-ctx.Done()
	p.defect.Store(nil)
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d := p.defect.Load()
	if d == nil {
		p.proxy.ServeHTTP(w, r)
		return
	}
	if !generator.Sleep(r.Context(), d.delay) {
		return
	}
	switch {
	case d.status != 0:
		http.Error(w, http.StatusText(d.status), d.status)
	case d.head != nil:
		if err := p.serveUpTo(w, r, d.head()); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	default:
		p.proxy.ServeHTTP(w, r)
	}
}

// message is a JSON-RPC request or response.
type message struct {
	Version string            `json:"jsonrpc"`
	ID      json.RawMessage   `json:"id"`
	Method  string            `json:"method,omitempty"`
	Params  []json.RawMessage `json:"params,omitempty"`
	Result  json.RawMessage   `json:"result,omitempty"`
	Error   json.RawMessage   `json:"error,omitempty"`
}

// behindHead is how far the devnet's L1 keeps each tag behind its head.
var behindHead = map[string]uint64{`"latest"`: 0, `"safe"`: 10, `"finalized"`: 20}

// serveUpTo answers as a node whose newest block is head.
func (p *provider) serveUpTo(w http.ResponseWriter, r *http.Request, head uint64) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	batch := bytes.HasPrefix(body, []byte("["))
	if !batch {
		body = []byte("[" + string(body) + "]")
	}
	var calls []message
	if err := json.Unmarshal(body, &calls); err != nil {
		return err
	}
	methods := map[string]string{}
	for _, call := range calls {
		methods[string(call.ID)] = call.Method
		for i, param := range call.Params {
			if behind, ok := behindHead[string(param)]; ok {
				call.Params[i] = quantity(head - min(behind, head))
			}
		}
	}
	answers, err := p.forward(r.Context(), calls)
	if err != nil {
		return err
	}
	for i, answer := range answers {
		var block struct{ Number hexutil.Uint64 }
		method := methods[string(answer.ID)]
		isBlock := strings.HasPrefix(method, "eth_getBlockBy") || strings.HasPrefix(method, "eth_getHeaderBy")
		if method == "eth_blockNumber" {
			answers[i].Result = quantity(head)
		} else if isBlock && json.Unmarshal(answer.Result, &block) == nil && uint64(block.Number) > head {
			answers[i].Result = json.RawMessage("null")
		}
	}
	w.Header().Set("Content-Type", "application/json")
	if !batch && len(answers) == 1 {
		return json.NewEncoder(w).Encode(answers[0])
	}
	return json.NewEncoder(w).Encode(answers)
}

func (p *provider) forward(ctx context.Context, calls []message) (answers []message, _ error) {
	body, err := json.Marshal(calls)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	err = json.NewDecoder(res.Body).Decode(&answers)
	return answers, err
}

func quantity(n uint64) json.RawMessage { return json.RawMessage(`"` + hexutil.EncodeUint64(n) + `"`) }
