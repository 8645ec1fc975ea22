package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// Error codes of the namespace. They do not change.
const (
	CodeInvalidParams = -32602 // the request is not of the documented form
	CodeInternal      = -32603 // a fault of the operator's node
	CodeInvalidBundle = -38100 // the bundle can never be executed as it is; the error's data names the fault
	CodeExpired       = -38101 // its last slot has passed, or is too far ahead; the error's data says which
	CodePoolFull      = -38102 // no room now: send it again later
	CodeSenderLimit   = -38103 // too many pending bundles of one sender: send it again later
	CodeUnknownBundle = -38104 // never received here, or ended too long ago
	CodeBusy          = -38105 // too many simulations, or one that takes too long: try again later
	CodeUnavailable   = -38106 // the sequencer cannot do it now, for the reason given
	CodeInvalidChange = -38107 // this approval of a change does not fit the set; the error's data names the fault
	CodeCancelled     = -38108 // the bundle was cancelled or replaced, and is not accepted again
	CodeUnderpriced   = -38109 // another bundle waits with the same replacement ID, and this one bids too little to replace it
	CodeNotSender     = -38110 // no sender of the bundle has signed the cancellation
	CodeNotPending    = -38111 // the bundle does not wait any more
	CodeSubscription  = -38112 // there are too many subscriptions, or this one has ended
	// CodeRate: too many requests, from one address or for the node: slow down. Providers use the same code, so wallets
	// and libraries wait and try again.
	CodeRate = -32005
)

// codeRateBefore is the code of earlier versions for CodeRate. It is in the error's data.
const codeRateBefore = -38113

// Error is an error of the namespace, on either side of the wire.
type Error struct {
	Code    int
	Message string // one line
	Data    *ErrorData
}

// ErrorData says what is wrong, and with which item of a bundle.
type ErrorData struct {
	Item    *hexutil.Uint64 `json:"item,omitempty"` // index; absent if the error is about the whole bundle
	ChainID *hexutil.Uint64 `json:"chainId,omitempty"`
	// Kind is one of a fixed set of words for the fault, such as "nonce-order".
	Kind string `json:"kind"`
	// Code is the code that earlier versions gave this error, if that was another one.
	Code int `json:"code,omitempty"`
}

func (e *Error) Error() string { return e.Message }

func (e *Error) ErrorCode() int { return e.Code }

// ErrorData implements gethrpc.DataError.
func (e *Error) ErrorData() any {
	if e.Data == nil {
		return nil
	}
	return e.Data
}

// fromRPC turns an error that a client received into the server's.
func fromRPC(method string, err error) error {
	if err == nil {
		return nil
	}
	if status, ok := errors.AsType[gethrpc.HTTPError](err); ok && status.StatusCode == http.StatusTooManyRequests {
		err = tooMany(status.Body)
	} else if coded, ok := errors.AsType[gethrpc.Error](err); ok {
		out := &Error{Code: coded.ErrorCode(), Message: coded.Error(), Data: dataOf(err)}
		if out.Code == codeRateBefore {
			out.Code = CodeRate
		}
		err = out
	}
	return fmt.Errorf("%s_%s: %w", Namespace, method, err)
}

// dataOf returns the data of an error that a client received, nil if there are none.
func dataOf(err error) *ErrorData {
	with, ok := errors.AsType[gethrpc.DataError](err)
	if !ok || with.ErrorData() == nil {
		return nil
	}
	raw, err := json.Marshal(with.ErrorData())
	if err != nil {
		return nil
	}
	data := new(ErrorData)
	if json.Unmarshal(raw, data) != nil {
		return nil
	}
	return data
}

// tooMany returns the error of a response with the HTTP status 429. If a proxy has made the response, it
// has no JSON.
func tooMany(body []byte) *Error {
	var answer struct {
		Error struct {
			Message string     `json:"message"`
			Data    *ErrorData `json:"data"`
		} `json:"error"`
	}
	out := &Error{Code: CodeRate, Message: "too many requests: slow down"}
	if json.Unmarshal(body, &answer) == nil && answer.Error.Message != "" {
		out.Message, out.Data = answer.Error.Message, answer.Error.Data
	}
	return out
}

// ErrorCode returns the code of an error that a Client returned, 0 if it has none.
func ErrorCode(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}
