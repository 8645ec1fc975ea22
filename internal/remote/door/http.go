package door

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strings"

	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

const (
	// retryAfter is a second. ethers 6 takes "1" for a millisecond, but ignores a number with a leading zero, and then backs off by itself.
	retryAfter = "01"
	// maxDiscarded is how much more of a request that is too large is read, so that its sender gets to read the answer.
	maxDiscarded = 64 << 20
	// maxEchoed is the size of the largest request whose IDs a refusal repeats.
	maxEchoed = 16 << 10
)

var errTooLarge = &client.Error{Code: client.CodeInvalidParams, Message: fmt.Sprintf("the request is too large: expected at most %d bytes", maxRequest)}

// Handler puts the door before a JSON-RPC server. A request takes the seats of the chain that ends its path.
func (d *Door) Handler(next http.Handler) http.Handler {
	if d == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		chain, caller := path.Base(r.URL.Path), d.callerOf(r.RemoteAddr)
		in := &request{Visit: d.cfg.Gate.Visit(chain, caller), remote: r.RemoteAddr}
		defer in.Leave()
		body := d.room.begin(caller)
		defer body.release()
		if status, fault := d.receive(body, r); fault != nil {
			refuse(w, status, fault, nil)
			return
		}
		upgrade := strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
		if err := d.admit(r.Context(), in, body, upgrade); err != nil {
			text, _ := body.peek()
			fault, _ := errors.AsType[*client.Error](err)
			refuse(w, http.StatusTooManyRequests, fault, text) // ethers retries no other status, and proxies ban a backend for 503
			return
		}
		r = r.WithContext(in.within(r.Context()))
		r.Body = io.NopCloser(&net.Buffers{body.handOver()}) // which lets go of what was read
		w = answerer{w, in.Visit}
		if upgrade {
			w = &upgrader{ResponseWriter: w, door: d, chain: chain, handshake: in}
		}
		next.ServeHTTP(w, r)
	})
}

// receive reads a request's body, also if the room drops it.
func (d *Door) receive(into *body, r *http.Request) (status int, _ *client.Error) {
	in := upload{Door: d}
	tooLarge := r.ContentLength > maxRequest
	if !tooLarge {
		most := r.ContentLength
		if most < 0 { // not known
			most = maxRequest
		}
		size, err := in.copyUpTo(r.Context(), into, r.Body, most+1)
		if err != nil {
			return http.StatusBadRequest, &client.Error{Code: client.CodeInvalidParams, Message: fmt.Sprintf("reading the request: %v", err)}
		}
		tooLarge = size > maxRequest
	}
	if !tooLarge {
		return http.StatusOK, nil
	}
	into.release()
	_, _ = in.copyUpTo(r.Context(), io.Discard, r.Body, maxDiscarded)
	return http.StatusRequestEntityTooLarge, errTooLarge
}

// admit returns when a request has a seat, and its body can no longer be dropped.
func (d *Door) admit(ctx context.Context, r *request, body *body, upgrade bool) error {
	text, kept := body.peek()
	size := len(text)
	switch {
	case !kept:
		return errNoRoom
	case size > 0:
		r.class, r.counted = scan(text)
	case upgrade:
		r.class, r.counted = overload.Read, 1
	default: // a health check, or a browser's preflight
		r.class = overload.Check
	}
	r.class = classFrom(r.remote, size, r.class)
	if r.counted > 0 {
		if err := d.count(ctx, r.remote, r.counted); err != nil {
			return err
		}
	}
	text, _ = body.peek() // none is kept alive during a wait
	if err := r.Enter(ctx, d.classOf(r.Visit, r.class, text), size); err != nil {
		return err
	}
	if !body.keep() {
		return errNoRoom
	}
	return nil
}

// answerer frees a request's seat while its caller takes the answer.
type answerer struct {
	http.ResponseWriter
	visit *overload.Visit
}

func (a answerer) Write(p []byte) (int, error) {
	defer a.visit.Pause()()
	return a.ResponseWriter.Write(p)
}

// Flush implements http.Flusher for the RPC server.
func (a answerer) Flush() {
	defer a.visit.Pause()()
	_ = http.NewResponseController(a.ResponseWriter).Flush()
}

// Unwrap implements the interface that http.ResponseController expects.
func (a answerer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// refusal answers one call.
type refusal struct {
	Version string          `json:"jsonrpc"`
	ID      json.RawMessage `json:"id"`
	Error   struct {
		Code    int               `json:"code"`
		Message string            `json:"message"`
		Data    *client.ErrorData `json:"data,omitempty"`
	} `json:"error"`
}

func refuse(w http.ResponseWriter, status int, fault *client.Error, request []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Access-Control-Allow-Origin", "*") // as the servers behind it do, or browsers hide the answer
	if status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", retryAfter)
		w.Header().Set("Access-Control-Expose-Headers", "Retry-After")
	}
	w.WriteHeader(status)
	ids, batch := idsOf(request)
	answers := make([]refusal, len(ids))
	for i, call := range ids {
		a := &answers[i]
		a.Version, a.ID = "2.0", call.ID
		a.Error.Code, a.Error.Message, a.Error.Data = fault.Code, fault.Message, fault.Data
	}
	if batch {
		_ = json.NewEncoder(w).Encode(answers)
	} else {
		_ = json.NewEncoder(w).Encode(answers[0])
	}
}

type identified struct{ ID json.RawMessage }

// idsOf returns those of a small request's calls, by which libraries find their answers. Any other has one ID, which is null.
func idsOf(request []byte) (calls []identified, batch bool) {
	const smallestCall = len(`{"id":1,"method":"eth_call"}`) // so a refusal is not much longer than its request
	var one identified
	switch {
	case len(request) > maxEchoed:
	case json.Unmarshal(request, &one) == nil:
		return []identified{one}, false
	case json.Unmarshal(request, &calls) == nil && len(calls) > 0 && len(calls)*smallestCall <= len(request):
		return calls, true
	}
	return make([]identified, 1), false
}
