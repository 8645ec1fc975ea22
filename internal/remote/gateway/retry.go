package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// The kinds in the data of errors that the gateway's own troubles cause.
const (
	kindBusy       = "busy"
	kindChainAway  = "chain-away"  // a chain that is called
	kindClientDown = "client-down" // the gateway's own
	// kindUnknown: the gateway cannot tell yet whether a call is remote, or what its answer is.
	kindUnknown = "unknown"
	// kindRate is the door's, for its quota and for overload. It has the code that libraries retry.
	kindRate = "rate"
	// kindClientRefuses is the only one for which another try does not help.
	kindClientRefuses = "client-refuses"
)

// Codes of go-ethereum's server.
const (
	codeDefault       = -32000
	codeServerTimeout = -32002
)

var errUnknown = tryAgain(kindUnknown, client.CodeBusy, "busy: the client has not told whether the call reaches another chain; try again")

func tryAgain(kind string, code int, format string, args ...any) error {
	return &client.Error{Code: code, Message: fmt.Sprintf(format, args...), Data: &client.ErrorData{Kind: kind}}
}

// retryKind says why a request may succeed later. It is "" if the error is the request's answer.
func retryKind(err error) string {
	if detailed, ok := errors.AsType[gethrpc.DataError](err); ok {
		if data, ours := detailed.ErrorData().(*client.ErrorData); ours {
			return kindToRetry(data.Kind)
		}
	}
	coded, ok := errors.AsType[gethrpc.Error](err)
	if !ok {
		return ""
	}
	switch coded.ErrorCode() {
	case client.CodeBusy, client.CodeUnavailable, codeServerTimeout:
		return kindBusy
	}
	return ""
}

func kindToRetry(kind string) string {
	switch kind {
	case kindBusy, kindChainAway, kindClientDown, kindUnknown, kindRate:
		return kind
	}
	return ""
}

// transient says that an error tells nothing about a request. Libraries retry the codes of rate limits as they are.
func transient(err error) bool {
	coded, ok := errors.AsType[gethrpc.Error](err)
	limited := ok && (coded.ErrorCode() == client.CodeRate || coded.ErrorCode() == http.StatusTooManyRequests)
	return limited || retryKind(err) != ""
}

// carriage is how a call has come.
type carriage int

const (
	alone carriage = iota
	inBatch
	onSocket
)

// signal is what makes libraries retry a call. viem goes by the status or the code, ethers and Subsquid by the status.
type signal struct {
	status int  // 0: the usual one
	recode bool // to client.CodeRate
}

// signalOf decides how an error of some retryKind is sent. go-ethereum's client drops the code of any answer but 2xx. So sends,
// which replicas forward, never change.
func signalOf(kind, method string, by carriage) signal {
	recode := kind != kindRate // which has that code already
	switch {
	case kind == "" || isSend(method):
		return signal{}
	case by == onSocket:
		return signal{recode: recode}
	case by == inBatch:
		return signal{status: http.StatusTooManyRequests, recode: recode}
	case kind == kindClientDown: // proxies ban a backend for this one
		return signal{status: http.StatusServiceUnavailable}
	default:
		return signal{status: http.StatusTooManyRequests}
	}
}

func isSend(method string) bool { return strings.HasPrefix(method, "eth_sendRawTransaction") }

// signaller applies signalOf. A recorder is the one place where the RPC server shows each answer before it writes it.
type signaller struct {
	metrics  gethrpc.Recorder // may be nil
	troubles *troubles
}

func (s signaller) RecordOutgoing(ctx context.Context, msg gethrpc.RecordedMsg) gethrpc.RecordDone {
	if s.metrics == nil {
		return nil
	}
	return s.metrics.RecordOutgoing(ctx, msg)
}

func (s signaller) RecordIncoming(ctx context.Context, msg gethrpc.RecordedMsg) gethrpc.RecordDone {
	var counted gethrpc.RecordDone
	if s.metrics != nil {
		counted = s.metrics.RecordIncoming(ctx, msg)
	}
	x := exchangeOf(ctx)
	if x != nil {
		x.begin(msg)
	}
	if msg.MsgIsNotification() { // it has no answer
		return counted
	}
	return func(ctx context.Context, call, answer gethrpc.RecordedMsg) {
		if counted != nil {
			counted(ctx, call, answer)
		}
		var status int
		failure := answer.MsgError()
		if failure != nil {
			status = s.apply(x.carriage(), call.MsgMethod(), failure)
		}
		s.conclude(ctx, x, call, status)
	}
}

// apply recodes an error, and returns the status that it asks for, or 0.
func (s signaller) apply(by carriage, method string, failure *gethrpc.JsonError) (status int) {
	kind := retryKind(failure)
	signal := signalOf(kind, method, by)
	if signal.recode {
		failure.Data = &client.ErrorData{Kind: kind, Code: failure.Code}
		failure.Code = client.CodeRate
	}
	return signal.status
}

// conclude tells the exchange what has come of a call.
func (s signaller) conclude(ctx context.Context, x *exchange, call gethrpc.RecordedMsg, status int) {
	switch by := x.carriage(); {
	case by == onSocket:
	case by == alone && status == 0:
		s.troubles.end(causeOf(ctx, call))
	case by == alone:
		x.status.Store(int32(status))
	case status == 0:
		s.troubles.end(causeOf(ctx, call))
		x.hasAnswer.Store(true)
	default:
		x.status.Store(int32(status))
		since := s.troubles.note(causeOf(ctx, call))
		if !s.troubles.lasts(since) && !s.troubles.lasts(x.awaySince) {
			x.hasShortTrouble.Store(true)
		}
	}
}
