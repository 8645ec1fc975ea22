package rpc

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// poolCodes has the codes of the pool's errors, except for *bundlepool.InvalidError.
var poolCodes = []struct {
	err  error
	code int
}{
	{bundlepool.ErrPoolFull, CodePoolFull},
	{bundlepool.ErrSenderLimit, CodeSenderLimit},
	{bundlepool.ErrUnknownBundle, CodeUnknownBundle},
	{bundlepool.ErrCancelled, CodeCancelled},
	{bundlepool.ErrUnderpriced, CodeUnderpriced},
	{bundlepool.ErrNotSender, CodeNotSender},
	{bundlepool.ErrNotPending, CodeNotPending},
	{lane.ErrOff, CodeUnavailable},
	{ErrUnavailable, CodeUnavailable},
	{engine.ErrUnavailable, CodeUnavailable},
	{context.Canceled, CodeUnavailable},
}

// changeKinds names the reasons why an approval of a change is refused.
var changeKinds = []struct {
	err  error
	name string
}{
	{operators.ErrMalformed, "malformed"},
	{operators.ErrNotOperator, "not-operator"},
	{operators.ErrDuplicate, "duplicate"},
	{operators.ErrEnded, "ended"},
	{operators.ErrExpiry, "expiry"},
	{operators.ErrNotApplicable, "not-applicable"},
	{operators.ErrLimit, "limit"},
}

// toRPC gives an error its code.
func toRPC(err error) *Error {
	out := &Error{Code: CodeInternal, Message: err.Error()}
	if invalid, ok := errors.AsType[*bundlepool.InvalidError](err); ok {
		out.Code = CodeInvalidBundle
		if errors.Is(err, bundlepool.ErrExpired) || errors.Is(err, bundlepool.ErrTooFarAhead) {
			out.Code = CodeExpired
		}
		out.Data = &ErrorData{Kind: bundlepool.Reason(invalid.Kind)}
		if invalid.Item >= 0 {
			item, chain := hexutil.Uint64(invalid.Item), hexutil.Uint64(invalid.Chain)
			out.Data.Item, out.Data.ChainID = &item, &chain
		}
		return out
	}
	for _, p := range poolCodes {
		if errors.Is(err, p.err) {
			out.Code = p.code
			return out
		}
	}
	for _, k := range changeKinds {
		if errors.Is(err, k.err) {
			out.Code, out.Data = CodeInvalidChange, &ErrorData{Kind: k.name}
			return out
		}
	}
	return out
}

// invalidParams makes the error for a request that is not of the documented form.
func invalidParams(format string, args ...any) error {
	return &Error{Code: CodeInvalidParams, Message: fmt.Sprintf(format, args...)}
}
