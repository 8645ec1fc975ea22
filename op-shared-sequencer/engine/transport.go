package engine

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
)

// Error codes of the session methods, which are part of op-geth's interface
// (eth/catalyst/session_errors.go in the patch queue).
const (
	codeUnknownSession         = -39001
	codeTooManySessions        = -39002
	codeSessionExpired         = -39003
	codeUnknownParent          = -39004
	codeParentStateUnavailable = -39005
	codeForcedTx               = -39006
	codeUnknownSavepoint       = -39007
	codeBadTransaction         = -39008
	codeTooManyTransactions    = -39009
	codePoolBehind             = -39010
	codeUnknownSealedBlock     = -39011
	codeSealFailed             = -39012
	codeInsertFailed           = -39013
	codeCondition              = -39014
	codeNoCut                  = -39015
	codeUnknownOrder           = -39016
)

// Codes of JSON-RPC, of go-ethereum's server and of the Engine API.
const (
	codeMethodNotFound    = -32601
	codeTimeout           = -32002 // the server's own: the call may still be running
	codeInvalidAttributes = -38003
)

// transport makes the calls. It adds the timeout, and converts failures to the errors of this
// package.
type transport struct {
	addr    string
	rpc     jsonrpc.Client
	http    *http.Transport // own, so that Close can give its connections back
	auth    *authProbe
	timeout time.Duration
}

func connect(ctx context.Context, addr string, jwtSecret [32]byte, opts *Options) (*transport, error) {
	ht := http.DefaultTransport.(*http.Transport).Clone()
	ht.DisableCompression = true // clients are near, and would spend more on gzip than on the call
	probe := newAuthProbe(addr, jwtSecret, &http.Client{Transport: ht, Timeout: opts.CallTimeout})
	dialCtx, cancel := context.WithTimeout(ctx, opts.CallTimeout)
	defer cancel()
	c, err := jsonrpc.Dial(dialCtx, addr, jsonrpc.Options{Auth: bearerToken(jwtSecret), HTTP: &http.Client{Transport: ht}, Recorder: opts.Recorder})
	if err != nil {
		defer ht.CloseIdleConnections()
		return nil, probe.explain(ctx, classify(ctx, dialCtx, "connect", err))
	}
	return &transport{addr: addr, rpc: c, http: ht, auth: probe, timeout: opts.CallTimeout}, nil
}

func (t *transport) Close() {
	t.rpc.Close()
	t.http.CloseIdleConnections()
}

// CallContext makes a call. A nil result is for methods that answer with nothing.
func (t *transport) CallContext(ctx context.Context, result any, method string, args ...any) error {
	return t.callLonger(ctx, 0, result, method, args...)
}

// callLonger gives a call more time than the usual timeout.
func (t *transport) callLonger(ctx context.Context, extra time.Duration, result any, method string, args ...any) error {
	if ctx.Err() != nil { // the RPC client may send it all the same
		return fmt.Errorf("%s: %w", method, context.Cause(ctx))
	}
	callCtx, cancel := context.WithTimeout(ctx, t.timeout+extra)
	defer cancel()
	// Decoding is a step of its own, so that an answer of an unknown shape is not taken for a
	// broken connection.
	var raw json.RawMessage
	if err := t.rpc.CallContext(callCtx, &raw, method, args...); err != nil {
		return t.auth.explain(ctx, classify(ctx, callCtx, method, err))
	}
	return decode(method, raw, result)
}

func (t *transport) BatchCallContext(ctx context.Context, batch []rpc.BatchElem) error {
	callCtx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	raw := make([]json.RawMessage, len(batch))
	calls := make([]rpc.BatchElem, len(batch))
	for i, e := range batch {
		calls[i] = rpc.BatchElem{Method: e.Method, Args: e.Args, Result: &raw[i]}
	}
	if err := t.rpc.BatchCallContext(callCtx, calls); err != nil {
		return t.auth.explain(ctx, classify(ctx, callCtx, "batch", err))
	}
	for i := range batch {
		if err := calls[i].Error; err != nil {
			batch[i].Error = classify(ctx, callCtx, batch[i].Method, err)
		} else {
			batch[i].Error = decode(batch[i].Method, raw[i], batch[i].Result)
		}
	}
	return nil
}

func decode(method string, raw json.RawMessage, result any) error {
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(raw, result); err != nil {
		return fmt.Errorf("%s: engine answered in another form than this version expects: %w", method, err)
	}
	return nil
}

// errorCode is the JSON-RPC code of an error, 0 if the engine did not answer with one.
func errorCode(err error) int {
	if coded, ok := errors.AsType[rpc.Error](err); ok {
		return coded.ErrorCode()
	}
	return 0
}

// classify wraps the error of a call in the error of this package that it means to a caller.
// ctx is the caller's; callCtx has the timeout of the call.
func classify(ctx, callCtx context.Context, method string, err error) error {
	if code := errorCode(err); code != 0 {
		if data, ok := errors.AsType[rpc.DataError](err); ok && data.ErrorData() != nil {
			err = fmt.Errorf("%w (%v)", err, data.ErrorData())
		}
		if kind := kindOf(code); kind != nil {
			err = fmt.Errorf("%w: %w", kind, err)
		}
		return fmt.Errorf("%s: %w", method, err)
	}
	status, isHTTP := errors.AsType[rpc.HTTPError](err)
	switch {
	case ctx.Err() != nil: // the caller has given up
		return fmt.Errorf("%s: %w", method, context.Cause(ctx))
	case callCtx.Err() != nil:
		return fmt.Errorf("%s: %w: no answer in time: %w", method, ErrUnavailable, err)
	case isHTTP && (status.StatusCode == http.StatusUnauthorized || status.StatusCode == http.StatusForbidden):
		return fmt.Errorf("%s: %w: %w", method, errRefused, err)
	case isHTTP && status.StatusCode < 500:
		return fmt.Errorf("%s: %w", method, err)
	case !isHTTP && (strings.Contains(err.Error(), "HTTP status 401") || strings.Contains(err.Error(), "HTTP status 403")):
		return fmt.Errorf("%s: %w: %w", method, errRefused, err) // a WebSocket's handshake
	}
	return fmt.Errorf("%s: %w: %w", method, ErrUnavailable, err)
}

// codePruned is how all clients answer for history that they have deleted (EIP-4444).
const codePruned = 4444

// kindOf is the error of this package for a code; nil if callers do not distinguish it.
func kindOf(code int) error {
	switch code {
	case codeUnknownParent:
		return ErrUnknownParent
	case codeParentStateUnavailable:
		return ErrParentState
	case codeForcedTx, codeInvalidAttributes:
		return ErrInvalidAttributes
	case codeUnknownSession, codeSessionExpired, codeSealFailed:
		return ErrSessionClosed
	case codePoolBehind:
		return ErrPoolBehind
	case codeCondition:
		return ErrCondition
	case codeUnknownSealedBlock:
		return ErrNotFound
	case codePruned:
		return ErrPruned
	case codeTooManySessions, codeTimeout:
		return ErrUnavailable
	}
	return nil
}
