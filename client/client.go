// Package client calls an operator's sharedseq RPC: it sends, simulates, cancels and waits for bundles, and reads the
// status of the set. It builds with go-ethereum as well as with op-geth.
//
// Slots are L2 timestamps, in seconds.
package client

import (
	"context"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// Namespace is the prefix of the methods.
const Namespace = "sharedseq"

// Client calls the sharedseq_* namespace. Errors of the server are *Error: see ErrorCode.
type Client struct {
	rpc  *gethrpc.Client
	poll time.Duration
}

// Dial connects to an operator: http, https, ws, wss or a path of an IPC socket.
func Dial(ctx context.Context, url string) (*Client, error) {
	c, err := gethrpc.DialContext(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("dialing the shared sequencer at %s: %w", url, err)
	}
	return NewClient(c, DefaultPoll), nil
}

// NewClient makes a client of a connection. Close closes the connection. poll is the time between two
// requests of WaitBundle.
func NewClient(c *gethrpc.Client, poll time.Duration) *Client { return &Client{c, poll} }

// Close ends the connection.
func (c *Client) Close() { c.rpc.Close() }

// SendBundle sends a bundle.
func (c *Client) SendBundle(ctx context.Context, args BundleArgs) (*SendResult, error) {
	return Call[SendResult](ctx, c, "sendBundle", args)
}

// CancelBundle cancels a bundle. CancelArgs describes the signature. The operator answers when the set has agreed, after
// 8 s at the latest; the status is then still pending.
func (c *Client) CancelBundle(ctx context.Context, hash common.Hash, signature []byte) (*BundleStatus, error) {
	return Call[BundleStatus](ctx, c, "cancelBundle", CancelArgs{hash, signature})
}

// Bundle returns a bundle as it was sent.
func (c *Client) Bundle(ctx context.Context, hash common.Hash) (*Bundle, error) {
	return Call[Bundle](ctx, c, "getBundle", hash)
}

// BundleStatus returns the status of a bundle.
func (c *Client) BundleStatus(ctx context.Context, hash common.Hash) (*BundleStatus, error) {
	return Call[BundleStatus](ctx, c, "bundleStatus", hash)
}

// SimulateBundle returns the result that a bundle would have now.
func (c *Client) SimulateBundle(ctx context.Context, args BundleArgs) (*Simulation, error) {
	return Call[Simulation](ctx, c, "simulateBundle", args)
}

// Status returns the status of the sequencer.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	return Call[Status](ctx, c, "status")
}

// LeaderSchedule returns who proposes the next n subblocks, 1 to MaxTurns.
func (c *Client) LeaderSchedule(ctx context.Context, n uint64) ([]Turn, error) {
	turns, err := Call[[]Turn](ctx, c, "leaderSchedule", hexutil.Uint64(n))
	if err != nil {
		return nil, err
	}
	return *turns, nil
}

// Operators returns the set, and the changes of it that wait for approval.
func (c *Client) Operators(ctx context.Context) (*Operators, error) {
	return Call[Operators](ctx, c, "operators")
}

// Evidence returns the operator's proofs that others were dishonest.
func (c *Client) Evidence(ctx context.Context) (*Evidence, error) {
	return Call[Evidence](ctx, c, "evidence")
}

// Call calls any method of the namespace, named without the prefix, and reads its result as a T.
func Call[T any](ctx context.Context, c *Client, method string, args ...any) (*T, error) {
	var out *T
	if err := c.rpc.CallContext(ctx, &out, Namespace+"_"+method, args...); err != nil {
		return nil, fromRPC(method, err)
	}
	if out == nil {
		return nil, fmt.Errorf("%s_%s: the server answered null", Namespace, method)
	}
	return out, nil
}
