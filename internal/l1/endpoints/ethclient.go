package endpoints

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"
)

// Client is go-ethereum's client over the endpoints, without batches and subscriptions. It holds no connection.
func (l *L1) Client() *ethclient.Client {
	// ethclient takes no interface, but its HTTP client does. Nothing is dialed, and only a malformed URL is an error.
	c, _ := rpc.DialOptions(context.Background(), "http://l1", rpc.WithHTTPClient(&http.Client{Transport: transport{l}}))
	return ethclient.NewClient(c)
}

// transport turns a JSON-RPC request back into a call.
type transport struct{ l1 *L1 }

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	defer r.Body.Close()
	var call struct {
		ID     json.RawMessage
		Method string
		Params []json.RawMessage
	}
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
		return nil, err
	}
	args := make([]any, len(call.Params))
	for i, p := range call.Params {
		args[i] = p
	}
	var result json.RawMessage
	answer := map[string]any{"jsonrpc": "2.0", "id": call.ID}
	err := t.l1.CallContext(r.Context(), &result, call.Method, args...)
	if refusal, ok := errors.AsType[rpc.Error](err); ok {
		said := map[string]any{"code": refusal.ErrorCode(), "message": refusal.Error()}
		if with, ok := errors.AsType[rpc.DataError](err); ok {
			said["data"] = with.ErrorData()
		}
		answer["error"] = said
	} else if err != nil {
		return nil, err
	} else {
		answer["result"] = result
	}
	body, err := json.Marshal(answer)
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body))}, nil
}
