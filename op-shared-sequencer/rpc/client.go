package rpc

import (
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Client is [client.Client] in the node's types, with the methods that only operators need.
type Client struct {
	*base
	rpc *gethrpc.Client
}

type base = client.Client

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
func NewClient(c *gethrpc.Client, poll time.Duration) *Client {
	return &Client{client.NewClient(c, poll), c}
}

// SendBundle sends a bundle.
func (c *Client) SendBundle(ctx context.Context, args BundleArgs) (*SendResult, error) {
	return client.Call[SendResult](ctx, c.base, "sendBundle", args)
}

// Encrypt is [client.EncryptionKey.Encrypt].
func Encrypt(key *client.EncryptionKey, args BundleArgs, sender *ecdsa.PrivateKey, minGas uint64) ([]byte, error) {
	return key.Encrypt(toClient(&args), sender, minGas)
}

// CancelBundle cancels a bundle. CancelArgs describes the signature.
func (c *Client) CancelBundle(ctx context.Context, hash common.Hash, signature []byte) (*BundleStatus, error) {
	return client.Call[BundleStatus](ctx, c.base, "cancelBundle", CancelArgs{BundleHash: hash, Signature: signature})
}

// Bundle returns a bundle as it was sent.
func (c *Client) Bundle(ctx context.Context, hash common.Hash) (*Bundle, error) {
	return client.Call[Bundle](ctx, c.base, "getBundle", hash)
}

// BundleStatus returns the status of a bundle.
func (c *Client) BundleStatus(ctx context.Context, hash common.Hash) (*BundleStatus, error) {
	return client.Call[BundleStatus](ctx, c.base, "bundleStatus", hash)
}

// SimulateBundle returns the result that a bundle would have now.
func (c *Client) SimulateBundle(ctx context.Context, args BundleArgs) (*Simulation, error) {
	return client.Call[Simulation](ctx, c.base, "simulateBundle", args)
}

// Operators returns the set, and the changes of it that wait for approval.
func (c *Client) Operators(ctx context.Context) (*Operators, error) {
	return client.Call[Operators](ctx, c.base, "operators")
}

// Evidence returns the operator's proofs that others were dishonest.
func (c *Client) Evidence(ctx context.Context) (*Evidence, error) {
	return client.Call[Evidence](ctx, c.base, "evidence")
}

// SubmitChange sends an operator's approval of a change. The result is the change's ID.
func (c *Client) SubmitChange(ctx context.Context, change *operators.SignedChange) (common.Hash, error) {
	id, err := client.Call[common.Hash](ctx, c.base, "submitChange", hexutil.Bytes(change.Encode()))
	if err != nil {
		return common.Hash{}, err
	}
	return *id, nil
}

// WaitBundle waits until the bundle is not pending any more: see [client.Client.WaitBundle].
func (c *Client) WaitBundle(ctx context.Context, hash common.Hash) (*BundleStatus, error) {
	return waited(c.base.WaitBundle(ctx, hash))
}

// WaitBundleFinal waits until the bundle has a final state.
func (c *Client) WaitBundleFinal(ctx context.Context, hash common.Hash) (*BundleStatus, error) {
	return waited(c.base.WaitBundleFinal(ctx, hash))
}

// waited converts the result of a wait, which may have the last status beside an error.
func waited(status *client.BundleStatus, waitErr error) (out *BundleStatus, err error) {
	data, err := json.Marshal(status)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	if err != nil {
		return nil, fmt.Errorf("converting the status of a bundle: %w", err)
	}
	return out, waitErr
}
