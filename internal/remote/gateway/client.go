package gateway

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
)

// Client is the public RPC of a chain's execution client. Requests go over HTTP, where a large or slow answer harms no other.
// Subscriptions share a WebSocket to the same address.
type Client struct {
	*gethrpc.Client
	socketURL string
	socket    atomic.Pointer[gethrpc.Client]
}

// Dial takes an HTTP or WebSocket URL. It does not connect yet.
func Dial(address string) (*Client, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	u.Scheme = strings.Replace(u.Scheme, "ws", "http", 1)
	c, err := ethrpc.Dial(u.String())
	u.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	return &Client{Client: c, socketURL: u.String()}, err
}

// Mempool returns a sender's transactions there by nonce, or none if the client does not tell.
func (c *Client) Mempool(ctx context.Context, from common.Address) map[uint64]*types.Transaction {
	var content struct{ Pending, Queued map[uint64]*types.Transaction }
	out := map[uint64]*types.Transaction{}
	if c.CallContext(ctx, &content, "txpool_contentFrom", from) == nil {
		maps.Copy(out, content.Pending)
		maps.Copy(out, content.Queued)
	}
	return out
}

const subscribeTime = 5 * time.Second

func (c *Client) subscribe(ctx context.Context, to chan<- json.RawMessage, args []any) (*gethrpc.ClientSubscription, error) {
	ctx, cancel := context.WithTimeout(ctx, subscribeTime)
	defer cancel()
	if c.socket.Load() == nil { // from then on it reconnects by itself
		socket, err := gethrpc.DialOptions(ctx, c.socketURL, tcp.WebSocket())
		if err != nil {
			return nil, err
		}
		if !c.socket.CompareAndSwap(nil, socket) {
			socket.Close()
		}
	}
	return c.socket.Load().EthSubscribe(ctx, to, args...)
}

// Close ends its subscriptions.
func (c *Client) Close() {
	if socket := c.socket.Load(); socket != nil {
		socket.Close()
	}
}
