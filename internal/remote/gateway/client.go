package gateway

import (
	"context"
	"maps"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
)

// Client is the public RPC of a chain's execution client. Requests go over HTTP, where a large or slow answer harms no other.
// Subscriptions share a WebSocket to the same address.
type Client struct {
	*gethrpc.Client
	httpURL   string
	socketURL url.URL
	feed      atomic.Pointer[jsonrpc.Feed]
}

// Dial takes an HTTP or WebSocket URL. It does not connect yet.
func Dial(address string) (*Client, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	u.Scheme = strings.Replace(u.Scheme, "ws", "http", 1)
	c := &Client{httpURL: u.String(), socketURL: *u}
	c.socketURL.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	c.Client, err = ethrpc.Dial(c.httpURL)
	return c, err
}

// Mempool returns a sender's transactions there by nonce, or none if the client does not tell.
func (c *Client) Mempool(ctx context.Context, from common.Address) map[uint64]*types.Transaction {
	txs, _ := readMempool(ctx, c.CallContext, from)
	return txs
}

func readMempool(ctx context.Context, ask func(context.Context, any, string, ...any) error, from common.Address) (map[uint64]*types.Transaction, error) {
	var content struct{ Pending, Queued map[uint64]*types.Transaction }
	out := map[uint64]*types.Transaction{}
	err := ask(ctx, &content, "txpool_contentFrom", from)
	if err == nil {
		maps.Copy(out, content.Pending)
		maps.Copy(out, content.Queued)
	}
	return out, err
}

const subscribeTime = 5 * time.Second

func (c *Client) subscribe(ctx context.Context, args []any) (*jsonrpc.Subscription, error) {
	ctx, cancel := context.WithTimeout(ctx, subscribeTime)
	defer cancel()
	if last := c.feed.Load(); last == nil || last.Ended() {
		feed, err := jsonrpc.DialFeed(ctx, c.socketURL, maxBacklog)
		if err != nil {
			return nil, err
		}
		if !c.feed.CompareAndSwap(last, feed) {
			feed.Close()
		}
	}
	return c.feed.Load().Subscribe(ctx, args...)
}

// Close ends its subscriptions.
func (c *Client) Close() {
	if feed := c.feed.Load(); feed != nil {
		feed.Close()
	}
}
