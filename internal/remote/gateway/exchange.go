package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
)

// exchange is a user's HTTP request, and the writer that the RPC server answers it with. Its calls run one after another, but the
// server's timeout can write at any time.
type exchange struct {
	to    http.ResponseWriter
	body  io.ReadCloser
	own   http.Header // the server's, until it answers
	begun bool        // the body has had more than white space
	batch bool

	// These are of the call that runs.
	id        json.RawMessage
	method    string
	awaySince time.Time // of a chain that has failed it, or zero

	// These are of a batch: a call needs no retry, and one has failed whose trouble may soon be over.
	hasAnswer, hasShortTrouble atomic.Bool

	status       atomic.Int32 // in place of 200; 0: none
	unrepeatable atomic.Bool  // a batch has a call that must not be made again
	writer       atomic.Int32 // who answers
	broken       bool         // a stream has ended early
}

// Who answers a request.
const (
	nobodyYet = iota
	theServer
	theClient
)

type exchangeKey struct{}

// exchangeOf is nil on a WebSocket.
func exchangeOf(ctx context.Context) *exchange {
	x, _ := ctx.Value(exchangeKey{}).(*exchange)
	return x
}

// withExchanges lets the methods of an RPC server set a status, and stream.
func withExchanges(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{to: w, body: r.Body, own: http.Header{}}
		r = r.WithContext(context.WithValue(r.Context(), exchangeKey{}, x))
		r.Body = x
		next.ServeHTTP(x, r)
		if x.broken {
			panic(http.ErrAbortHandler) // or half an answer would look whole
		}
	})
}

func (x *exchange) Read(p []byte) (int, error) {
	n, err := x.body.Read(p)
	if text := bytes.TrimSpace(p[:n]); !x.begun && len(text) > 0 {
		x.begun = true
		x.batch = text[0] == '['
	}
	return n, err
}

func (x *exchange) Close() error { return x.body.Close() }

func (x *exchange) carriage() carriage {
	switch {
	case x == nil:
		return onSocket
	case x.batch:
		return inBatch
	}
	return alone
}

func (x *exchange) begin(call gethrpc.RecordedMsg) {
	x.id, x.method, x.awaySince = call.MsgID(), call.MsgMethod(), time.Time{}
	if x.batch && !ration.Repeatable(x.method) {
		x.unrepeatable.Store(true)
	}
}

// blame says since when the chain has been away for which the running call fails.
func (x *exchange) blame(since time.Time) {
	if x != nil {
		x.awaySince = since
	}
}

// worthRepeating says whether the user should get a status that has all calls made again.
func (x *exchange) worthRepeating() bool {
	return !x.unrepeatable.Load() && (x.hasShortTrouble.Load() || !x.hasAnswer.Load())
}

func (x *exchange) Header() http.Header { return x.own }

func (x *exchange) WriteHeader(status int) {
	if !x.writer.CompareAndSwap(nobodyYet, theServer) {
		return
	}
	if x.worthRepeating() {
		status = cmp.Or(int(x.status.Load()), status)
	}
	maps.Copy(x.to.Header(), x.own)
	x.to.WriteHeader(status)
}

// onePacket is an answer that compression would not make any faster. Compressing costs more than most calls do.
const onePacket = 1400

// Write gets the server's whole answer at once.
func (x *exchange) Write(answer []byte) (int, error) {
	if len(answer) < onePacket { // as the server marks its own errors
		x.own.Set("Content-Length", strconv.Itoa(len(answer)))
		x.own.Set("Transfer-Encoding", "identity")
	}
	x.WriteHeader(http.StatusOK)
	if x.writer.Load() == theClient {
		return len(answer), nil
	}
	return x.to.Write(answer)
}

// Flush implements http.Flusher for the RPC server.
func (x *exchange) Flush() {
	if x.writer.Load() == theServer {
		_ = http.NewResponseController(x.to).Flush()
	}
}

// stream answers with the client's response. The server's own answer is then dropped.
func (x *exchange) stream(response io.Reader) error {
	if !x.writer.CompareAndSwap(nobodyYet, theClient) {
		return context.DeadlineExceeded
	}
	x.to.Header().Set("Content-Type", "application/json")
	_, err := io.Copy(x.to, response)
	x.broken = err != nil
	return err
}
