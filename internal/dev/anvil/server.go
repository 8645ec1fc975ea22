package anvil

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/dump"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
)

// maxRequest has room for a state's dump in hex.
const maxRequest = 2 * dump.MaxSize

// message is one of JSON-RPC. go-ethereum's server cannot pass on methods that it does not know.
type message struct {
	Version string             `json:"jsonrpc"`
	ID      json.RawMessage    `json:"id,omitempty"`
	Method  string             `json:"method,omitempty"`
	Params  json.RawMessage    `json:"params,omitempty"`
	Result  json.RawMessage    `json:"result,omitempty"`
	Error   *gethrpc.JsonError `json:"error,omitempty"`
}

// ServeHTTP serves the sequencer at the root, and each chain under the gateway's path, also over WebSocket.
func (n *Node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*") // for apps in browsers
	w.Header().Set("Access-Control-Allow-Headers", "*")
	chain, err := n.chainAt(r.URL.Path)
	c := &connection{node: n, chain: chain}
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusNotFound)
	case websocket.IsWebSocketUpgrade(r):
		c.serveSocket(w, r)
	case r.Method == http.MethodPost:
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
		if err != nil {
			http.Error(w, fmt.Sprintf("reading a request of at most %d bytes: %v", maxRequest, err), http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if answer := c.answer(r.Context(), body); answer != nil {
			_ = json.NewEncoder(w).Encode(answer) // the user has left
		}
	}
}

func (n *Node) chainAt(path string) (*network.Chain, error) {
	if path == "/" {
		return nil, nil
	}
	var known []string
	for _, c := range n.net.Chains() {
		own := gateway.Path + c.ID.String()
		if strings.TrimSuffix(path, "/") == own {
			return c, nil
		}
		known = append(known, own)
	}
	return nil, fmt.Errorf("expected the path / for the sequencer, or that of a chain: %s", strings.Join(known, ", "))
}

// connection is an HTTP request or a WebSocket.
type connection struct {
	node   *Node
	chain  *network.Chain
	socket *socket // nil over HTTP
}

// answer takes a call or a batch. It returns nil for notifications.
func (c *connection) answer(ctx context.Context, body []byte) any {
	var batch []json.RawMessage
	isBatch := bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) && json.Unmarshal(body, &batch) == nil
	if !isBatch || len(batch) == 0 {
		return c.answerOne(ctx, body)
	}
	var answers []any
	for _, call := range batch {
		if answer := c.answerOne(ctx, call); answer != nil {
			answers = append(answers, answer)
		}
	}
	if len(answers) == 0 {
		return nil
	}
	return answers
}

func (c *connection) answerOne(ctx context.Context, text []byte) any {
	var in message
	out := &message{Version: "2.0", ID: json.RawMessage("null")}
	if err := json.Unmarshal(text, &in); err != nil || in.Method == "" {
		out.Error = &gethrpc.JsonError{Code: codeInvalidRequest, Message: "expected a JSON-RPC call, with an id and a method"}
		if !json.Valid(text) {
			out.Error.Code = codeParse
		}
		return out
	}
	result, err := c.dispatch(ctx, &in)
	if in.ID == nil {
		return nil
	}
	out.ID = in.ID
	if err == nil {
		out.Result, err = json.Marshal(result)
	}
	if err != nil {
		out.Error = answerOf(err)
	}
	return out
}

func (c *connection) dispatch(ctx context.Context, in *message) (any, error) {
	r := &request{chain: c.chain, method: in.Method}
	if in.Params != nil && json.Unmarshal(in.Params, &r.params) != nil {
		return nil, ethrpc.Invalid("the params of %s: expected a list", r.method)
	}
	namespace, name, _ := strings.Cut(r.method, "_")
	switch {
	case syncSends[r.method] != "":
		return c.node.sendSync(ctx, r)
	case name != "subscribe" && name != "unsubscribe":
		return c.node.call(r)
	case c.socket == nil:
		return nil, errorOf(codeNoMethod, "%s needs a WebSocket: use ws:// with the same address", r.method)
	case name == "unsubscribe":
		return c.socket.unsubscribe(r)
	case c.chain == nil:
		return c.socket.subscribe(ctx, c.node.net.Sharedseq, namespace, r)
	case namespace == "eth" && r.is(0, "syncing"):
		return c.socket.subscribe(ctx, c.chain.Client, namespace, r)
	case namespace == "eth":
		return c.socket.subscribe(ctx, c.chain.Events, namespace, r)
	default:
		return nil, errNoMethod(r)
	}
}
