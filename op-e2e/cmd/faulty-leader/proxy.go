package main

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/golang/snappy"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/eth/catalyst"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// forecastTime is how long a fill lasts that is streamed. op-node asks for its progress several times meanwhile.
const forecastTime = 200 * time.Millisecond

// proxy stands before one node's Engine API. It refuses WebSockets, so op-node stays with HTTP.
type proxy struct {
	node    int
	client  string // URL
	pass    *httputil.ReverseProxy
	current *atomic.Pointer[play]
}

func newProxy(node int, client string, current *atomic.Pointer[play]) *proxy {
	to := &url.URL{Scheme: "http", Host: client}
	pass := httputil.NewSingleHostReverseProxy(to)
	pass.ErrorLog = log.New(io.Discard, "", 0)
	return &proxy{node: node, client: to.String(), pass: pass, current: current}
}

// call is a JSON-RPC request.
type call struct {
	ID     json.RawMessage
	Method string
	Params []json.RawMessage

	request *http.Request
	body    []byte
}

// session is the first argument of a session's methods.
func (c *call) session() string { return string(c.Params[0]) }

func marked(message []byte) bool { return bytes.Contains(message, hex.AppendEncode(nil, marker)) }

func (x *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || r.Header.Get("Upgrade") != "" {
		http.Error(w, "expected a plain request", http.StatusBadRequest)
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	p, c := x.current.Load(), &call{request: r, body: body}
	if p == nil || json.Unmarshal(body, c) != nil || len(c.Params) == 0 {
		x.pass.ServeHTTP(w, r)
		return
	}
	answer := x.suffer
	if x.node == p.Leader {
		answer = x.lead
	}
	result, err := answer(p, c)
	if err != nil { // the client's own answer then says what is wrong with the session
		log.Printf("node %d: %s: %v", x.node, c.Method, err)
	}
	if err != nil || result == nil {
		x.pass.ServeHTTP(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": c.ID, "result": result}) // op-node may have hung up
}

// lead answers the faulty operator. Without a result, its client does.
func (x *proxy) lead(p *play, c *call) (result any, _ error) {
	switch c.Method {
	case "engine_sessionFill":
		return x.fill(p, c)
	case "engine_sessionProgress":
		if tx, ok := p.told.LoadAndDelete(c.session()); ok {
			return rlp.EncodeToBytes([]any{tx})
		}
	case "engine_sessionSeal":
		sealed, hasMarker, err := x.seal(c)
		if hasMarker {
			generator.Sleep(c.request.Context(), p.time(p.ownSeal))
		}
		return sealed, err
	}
	return nil, nil
}

// suffer answers any other node, as lead does.
func (x *proxy) suffer(p *play, c *call) (result any, _ error) {
	switch c.Method {
	case "engine_sessionExecute":
		if marked(c.body) {
			x.hold(p, c, p.run)
		}
	case "engine_sessionSeal":
		sealed, hasMarker, err := x.seal(c)
		if hasMarker {
			p.blocks.Store(sealed.Envelope.ExecutionPayload.BlockHash, true)
		}
		return sealed, err
	case "engine_sessionInsert":
		var hash common.Hash
		err := json.Unmarshal(c.Params[0], &hash)
		if _, ok := p.blocks.Load(hash); ok {
			x.hold(p, c, p.store)
		}
		return nil, err
	}
	return nil, nil
}

func (x *proxy) hold(p *play, c *call, percent int) {
	log.Printf("node %d: %s takes %v", x.node, c.Method, p.time(percent))
	p.suffered.Add(1)
	generator.Sleep(c.request.Context(), p.time(percent))
}

// fill runs the marked transaction in place of the mempool's.
func (x *proxy) fill(p *play, c *call) (*catalyst.SessionFilled, error) {
	var account catalyst.SessionAccount
	var status catalyst.SessionStatus
	if err := errors.Join(x.ask(c, &account, "engine_sessionAccount", p.address()), x.ask(c, &status, "engine_sessionStatus")); err != nil {
		return nil, err
	}
	tx, err := p.transaction(uint64(account.Nonce))
	if err != nil {
		return nil, err
	}
	var ran []catalyst.SessionTx
	if err := x.ask(c, &ran, "engine_sessionExecute", []hexutil.Bytes{tx}, false); err != nil {
		return nil, err
	}
	if len(ran) != 1 || ran[0].Status == nil {
		return nil, fmt.Errorf("the block has not taken the transaction: %+v", ran)
	}
	log.Printf("node %d leads with %s", x.node, p.Tactic)
	if p.forecasts {
		p.told.Store(c.session(), tx)
		defer p.told.Delete(c.session())
		generator.Sleep(c.request.Context(), forecastTime)
	}
	filled := catalyst.SessionFilledTx{Raw: tx, Status: uint64(*ran[0].Status), GasUsed: uint64(ran[0].GasUsed), TxIndex: uint64(status.TxCount)}
	list, err := rlp.EncodeToBytes([]catalyst.SessionFilledTx{filled})
	return &catalyst.SessionFilled{Transactions: snappy.Encode(nil, list)}, err
}

// seal asks for the whole block, to see whether it has the marked transaction.
func (x *proxy) seal(c *call) (sealed *catalyst.SessionSealed, hasMarker bool, _ error) {
	var raw json.RawMessage
	if err := x.ask(c, &raw, "engine_sessionSeal"); err != nil {
		return nil, false, err
	}
	err := json.Unmarshal(raw, &sealed)
	return sealed, err == nil && marked(raw), err
}

// ask calls the client in the session of a call, and with its token.
func (x *proxy) ask(c *call, result any, method string, args ...any) error {
	body, err := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method, "params": append([]any{c.Params[0]}, args...)})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(c.request.Context(), http.MethodPost, x.client, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", c.request.Header.Get("Authorization"))
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	var answer struct{ Result, Error json.RawMessage }
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
		return err
	}
	if answer.Error != nil {
		return fmt.Errorf("%s: %s", method, answer.Error)
	}
	return json.Unmarshal(answer.Result, result)
}
