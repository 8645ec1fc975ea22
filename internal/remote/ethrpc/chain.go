// Package ethrpc has what our Ethereum RPCs for wallets share: the way to a chain's client, and the methods that it answers.
package ethrpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Limits of each question to a client.
const (
	MaxResponse = 10 << 20
	askTime     = 10 * time.Second
)

// Dial makes a client of a chain's public RPC over HTTP. It does not connect yet.
func Dial(url string) (*gethrpc.Client, error) {
	return gethrpc.DialOptions(context.Background(), url, gethrpc.WithHTTPClient(&http.Client{Transport: bounded{}}))
}

// bounded cuts off large answers: anybody can ask for all logs of a chain, and the operator would hold them in memory.
type bounded struct{}

// asking counts the requests that wait for a client. Each takes a descriptor, and one WebSocket can make any number.
var asking atomic.Int64

// MaxAsking bounds them. The gateways count their own requests, and divide as many between their chains.
var MaxAsking = sync.OnceValue(func() int64 { return int64(tcp.Descriptors() / 8) })

// Transport asks for no gzip, which costs a client more than most answers do.
var Transport = &http.Transport{
	Proxy: http.ProxyFromEnvironment, DialContext: tcp.Dial, ForceAttemptHTTP2: true, TLSHandshakeTimeout: askTime,
	MaxIdleConnsPerHost: 128, IdleConnTimeout: time.Minute, DisableCompression: true,
}

var errBusy = &client.Error{Code: client.CodeUnavailable, Message: "too many requests wait for this node's clients: try again later, or use another node"}

func (bounded) RoundTrip(request *http.Request) (*http.Response, error) {
	defer asking.Add(-1)
	if asking.Add(1) > MaxAsking() {
		return nil, errBusy
	}
	response, err := Transport.RoundTrip(request)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, MaxResponse)
	}
	return response, err
}

// Chain is a chain as its users may ask it.
type Chain struct {
	ID  sequence.ChainID
	RPC interface {
		CallContext(ctx context.Context, result any, method string, args ...any) error
	}
	// OwnTimeout says that RPC bounds the time of its calls.
	OwnTimeout bool
	// Searches are the places for searches for logs that are made in parts.
	Searches *ration.Places
	// Tips returns what the sequencer suggests. nil: fees are the client's.
	Tips func([]sequence.ChainID) []client.Tips
	Log  log.Logger
}

// Ask sends a request to the client, with the params that were given.
func (c Chain) Ask(ctx context.Context, out any, method string, args ...any) error {
	if !c.OwnTimeout {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, askTime)
		defer cancel()
	}
	return c.Public(method, c.RPC.CallContext(ctx, out, method, Given(args)...))
}

// Public returns what a user may know of an error. The client's address may contain credentials, and so may an error of the
// connection: only the log has that.
func (c Chain) Public(method string, err error) error {
	if errors.Is(err, errBusy) {
		return errBusy
	}
	if _, answered := errors.AsType[gethrpc.Error](err); err == nil || answered {
		return err
	}
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return TooLarge(method, MaxResponse)
	}
	if errors.Is(err, context.Canceled) { // unless the user has left, and reads no answer
		return &client.Error{Code: client.CodeUnavailable, Message: "this node is stopping: use another one. A transaction that you have sent may still run"}
	}
	c.Log.Warn("The public RPC of a chain does not answer a wallet", "chain", c.ID, "method", method, "err", err)
	return &client.Error{Code: client.CodeUnavailable, Message: fmt.Sprintf("the public RPC of chain %s does not answer %s", c.ID, method)}
}

// Read passes a user's request on.
func (c Chain) Read(ctx context.Context, method string, args ...any) (out json.RawMessage, _ error) {
	err := c.Ask(ctx, &out, method, args...)
	return out, err
}

// Nonce is the number of an account's transactions in the chain's state.
func (c Chain) Nonce(ctx context.Context, account common.Address, block any) (uint64, error) {
	var n hexutil.Uint64
	err := c.Ask(ctx, &n, "eth_getTransactionCount", account, block)
	return uint64(n), err
}

// Invalid is the error for params that cannot be answered.
func Invalid(format string, args ...any) error {
	return &client.Error{Code: client.CodeInvalidParams, Message: fmt.Sprintf(format, args...)}
}

// TooLarge is the error for an answer beyond a limit. Indexers such as Ponder narrow their range when they read its last words.
func TooLarge(method string, limit int64) error {
	return Invalid("the answer to %s has more than %d bytes: ask for less, such as fewer blocks (query exceeds max results)", method, limit)
}
