package listen

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/node"
)

// maxRequest is the limit of geth's RPC server, in bytes.
const maxRequest = 5 << 20

// maxBatch is the default of geth's nodes.
const maxBatch = 1000

type call struct {
	Version json.RawMessage `json:"jsonrpc,omitempty"`
	ID      json.RawMessage `json:"id,omitempty"`
	Method  string          `json:"method"`
	Params  json.RawMessage `json:"params,omitempty"`
}

// ByMethod gives a request to listed if it calls none but these JSON-RPC methods, and else to other. A name that ends
// with _ stands for its namespace.
func ByMethod(methods []string, listed, other http.Handler) http.Handler {
	unlisted := func(c call) bool {
		namespace, _, _ := strings.Cut(c.Method, "_")
		return !slices.Contains(methods, c.Method) && !slices.Contains(methods, namespace+"_")
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
		if err != nil {
			http.Error(w, fmt.Sprintf("expected a whole request of at most %d bytes", maxRequest), http.StatusRequestEntityTooLarge)
			return
		}
		next := other
		if calls, text, err := parse(body); err == nil && !slices.ContainsFunc(calls, unlisted) && r.Header["Upgrade"] == nil {
			next, body = listed, text
		}
		r = r.Clone(r.Context())
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		next.ServeHTTP(w, r)
	})
}

// parse also writes the calls anew, so that no other parser can find other methods in them.
func parse(body []byte) (calls []call, text []byte, err error) {
	if len(body) == 0 { // a health check, or a browser's preflight
		return nil, nil, nil
	}
	in := json.NewDecoder(bytes.NewReader(body))
	batch := bytes.HasPrefix(bytes.TrimSpace(body), []byte("["))
	if batch {
		_, err = in.Token()
	}
	for err == nil && (len(calls) == 0 || batch && in.More()) {
		if len(calls) == maxBatch {
			return nil, nil, errors.New("too many calls")
		}
		var c call
		err = in.Decode(&c)
		calls = append(calls, c)
	}
	switch {
	case err != nil:
	case batch:
		text, err = json.Marshal(calls)
	default:
		text, err = json.Marshal(calls[0])
	}
	return calls, text, err
}

// Authenticated requires a JWT as the Engine API does. advice is the answer to a request without one.
func Authenticated(secret [32]byte, advice string, h http.Handler) http.Handler {
	checked := node.NewWSHandlerStack(h, secret[:]) // it does nothing but check the token
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" {
			http.Error(w, advice, http.StatusUnauthorized)
			return
		}
		checked.ServeHTTP(w, r)
	})
}
