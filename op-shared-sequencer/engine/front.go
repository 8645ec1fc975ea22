package engine

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
)

// ErrNotTried says that an engine could not try a transaction, and has submitted nothing.
var ErrNotTried = errors.New("the engine has not tried the transaction")

// Front is the side of an Engine that serves a gateway's users. It needs no session, and takes any number of calls at once.
// An engine that lacks a method, such as the op-geth of an earlier release, gives errors.ErrUnsupported.
type Front interface {
	// Offer tries a transaction on the newest agreed state. With submit, it passes one that is known not to call Trial.Watch,
	// and emits none of Trial.Events, to the mempool. After an error other than ErrNotTried and errors.ErrUnsupported,
	// that may have happened or not.
	Offer(ctx context.Context, t Trial, submit bool) (Offered, error)
	// WatchCall is eth_call with these params, and also says whether that run has called an address.
	WatchCall(ctx context.Context, watch common.Address, params ...any) (WatchedCall, error)
	// UninstallFilter says whether the engine has had the filter. That shows whether a public RPC is this engine's.
	UninstallFilter(ctx context.Context, id string) (bool, error)
}

// FrontOf returns nil if an engine has no Front, or is not connected yet.
func FrontOf(e Engine) Front {
	if has, ok := e.(interface{ Front() Front }); ok {
		return has.Front()
	}
	return nil
}

// Trial asks whether a transaction calls an address. It has the fields of op-geth's miner.Trial.
type Trial struct {
	Raw hexutil.Bytes `json:"raw"`
	// From is its sender, which the caller has recovered. The engine trusts that.
	From      common.Address `json:"from"`
	Watch     common.Address `json:"watch"`
	BlockTime uint64         `json:"blockTime"`
	// Earlier is how many of the sender's pooled transactions may run before it. One that follows more runs alone.
	Earlier uint64 `json:"earlier,omitempty"`
	// Unsigned says that it stands for an estimate, and has neither a nonce nor fees.
	Unsigned bool `json:"unsigned,omitempty"`
	// Events are the first topics of the logs that the caller wants to see.
	Events []common.Hash `json:"events,omitempty"`
}

// Tried is the outcome of a Trial. It has the fields of op-geth's miner.Tried.
type Tried struct {
	// Nonce and Balance are the sender's, on the agreed state.
	Nonce   uint64       `json:"nonce"`
	Balance *hexutil.Big `json:"balance"`
	// Inert says that it can run no code: its nonce is used, it has no gas for any, or no block can have it.
	Inert bool `json:"inert"`
	// Ran is false for one that is inert, or that its sender cannot pay for. The other fields are then false too.
	Ran       bool `json:"ran"`
	InTurn    bool `json:"inTurn"`  // all lower nonces have run before it
	Reaches   bool `json:"reaches"` // it has called Watch
	Succeeded bool `json:"succeeded"`
	NoCode    bool `json:"noCode"` // it has data for an account without code
}

// Offered says what became of a transaction.
type Offered struct {
	Tried
	Submitted bool           `json:"submitted"`
	Refusal   *rpc.JsonError `json:"refusal"` // by the mempool, of one that was Submitted
	// Pooled are all of the sender's transactions in the mempool. It is nil if the engine does not tell.
	Pooled []hexutil.Bytes `json:"pooled"`
	// Forwards says that the engine passes transactions on to another node. It is also false if the engine does not tell.
	Forwards bool `json:"forwards"`
	// Logs are those of Trial.Events. The op-geth of v0.1.6 tells of none.
	Logs []*types.Log `json:"logs"`
}

// WatchedCall is the answer to an eth_call.
type WatchedCall struct {
	Reaches bool           `json:"reaches"`
	Result  hexutil.Bytes  `json:"result"`
	Failure *rpc.JsonError `json:"failure"`
}

// RPCFront is the Front of a patched op-geth, over a function that calls its authenticated RPC.
type RPCFront func(ctx context.Context, result any, method string, args ...any) error

func (call RPCFront) Offer(ctx context.Context, t Trial, submit bool) (out Offered, _ error) {
	err := call(ctx, &out, "engine_poolOffer", t, submit)
	switch errorCode(err) {
	case 0, codeTimeout:
		return out, err
	case codeMethodNotFound:
		return out, errors.ErrUnsupported
	default:
		return out, fmt.Errorf("%w: %w", ErrNotTried, err)
	}
}

func (call RPCFront) WatchCall(ctx context.Context, watch common.Address, params ...any) (out WatchedCall, _ error) {
	err := call(ctx, &out, "engine_watchCall", append([]any{watch}, params...)...)
	if errorCode(err) == codeMethodNotFound {
		err = errors.ErrUnsupported
	}
	return out, err
}

func (call RPCFront) UninstallFilter(ctx context.Context, id string) (had bool, _ error) {
	err := call(ctx, &had, "eth_uninstallFilter", id)
	return had, err
}

// Front has a connection of its own, so that no slot waits behind users' messages.
func (c *Client) Front() Front { return RPCFront(c.users.call) }

// Front is that of the engine, once it is connected.
func (l *Later) Front() Front {
	e, _ := l.get() // nil has none
	return FrontOf(e)
}

// lazyTransport connects at its first call.
type lazyTransport struct {
	connect func(context.Context) (*transport, error)
	made    atomic.Pointer[transport]
	closed  atomic.Bool
}

func (l *lazyTransport) call(ctx context.Context, result any, method string, args ...any) error {
	if l.made.Load() == nil {
		t, err := l.connect(ctx)
		if err != nil {
			return err
		}
		if !l.made.CompareAndSwap(nil, t) || l.closed.Load() {
			t.Close()
		}
	}
	return l.made.Load().CallContext(ctx, result, method, args...)
}

func (l *lazyTransport) close() {
	l.closed.Store(true)
	if t := l.made.Load(); t != nil {
		t.Close()
	}
}
