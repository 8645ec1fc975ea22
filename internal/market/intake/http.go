package intake

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// codeRateBefore is how older clients recognise client.CodeRate.
const codeRateBefore = -38113

// Handler puts the allowance before a JSON-RPC server, for HTTP and WebSocket.
func (in *Requests) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength < 0 || r.ContentLength > smallRequest { // below 0: not known
			body, ok := in.read(w, r)
			if !ok {
				return
			}
			r = r.WithContext(r.Context()) // a copy
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		if r.Header.Get("Upgrade") != "" {
			w = &upgrader{ResponseWriter: w, requests: in, remote: r.RemoteAddr}
		}
		next.ServeHTTP(w, r)
	})
}

// read returns the body of a request once it is admitted. Otherwise it has answered.
func (in *Requests) read(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	var err error
	if r.ContentLength <= maxRequest {
		body, err = io.ReadAll(io.LimitReader(r.Body, maxRequest+1))
	}
	switch {
	case r.ContentLength > maxRequest || len(body) > maxRequest:
		refuse(w, http.StatusRequestEntityTooLarge, client.CodeInvalidParams, fmt.Errorf("the request is too large: expected at most %d bytes", maxRequest), nil)
		return nil, false
	case err != nil:
		refuse(w, http.StatusBadRequest, client.CodeInvalidParams, fmt.Errorf("reading the request: %w", err), nil)
		return nil, false
	}
	if err := in.admit(r.Context(), r.RemoteAddr, body, in.httpWait); err != nil {
		refuse(w, http.StatusTooManyRequests, client.CodeRate, err, &client.ErrorData{Kind: "rate", Code: codeRateBefore})
		return nil, false
	}
	return body, true
}

// refuse answers as JSON-RPC does for a request whose ID was not read.
func refuse(w http.ResponseWriter, status, code int, reason error, data *client.ErrorData) {
	fault := map[string]any{"code": code, "message": reason.Error()}
	if data != nil {
		fault["data"] = data
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Access-Control-Allow-Origin", "*") // as the servers behind it do, or browsers hide the answer
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": nil, "error": fault})
}
