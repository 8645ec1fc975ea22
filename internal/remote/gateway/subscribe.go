package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"sync"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

const (
	maxSubscriptions = 1024 // of a chain: op-reth's limit for a connection
	maxPerSource     = 64
	// maxBacklog is by how many bytes a chain's subscribers may together be behind.
	maxBacklog = 64 << 20
)

// subscribers counts a chain's subscriptions.
type subscribers struct {
	mu    sync.Mutex
	total int
	of    map[netip.Prefix]int
}

func (s *subscribers) enter(remote string) (leave func(), _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from, limited := stream.Source(remote)
	if s.total >= maxSubscriptions || limited && s.of[from] >= maxPerSource {
		return nil, &client.Error{Code: client.CodeSubscription, Message: fmt.Sprintf(
			"too many subscriptions: an address may have %d, and all together %d: end some, or poll", maxPerSource, maxSubscriptions)}
	}
	if s.of == nil {
		s.of = map[netip.Prefix]int{}
	}
	s.total++
	s.of[from]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.total--
		s.of[from]--
		if s.of[from] == 0 {
			delete(s.of, from)
		}
	}, nil
}

func (m *eth) NewHeads(ctx context.Context) (*gethrpc.Subscription, error) {
	return m.subscribe(ctx, "newHeads")
}

func (m *eth) Logs(ctx context.Context, filter param) (*gethrpc.Subscription, error) {
	return m.subscribe(ctx, "logs", filter)
}

func (m *eth) TransactionReceipts(ctx context.Context, filter param) (*gethrpc.Subscription, error) {
	return m.subscribe(ctx, "transactionReceipts", filter)
}

// subscribe passes the client's notifications on. If they end, so does the user's connection: the protocol has no other
// way to say that.
func (s *server) subscribe(ctx context.Context, args ...any) (*gethrpc.Subscription, error) {
	notifier, notifies := gethrpc.NotifierFromContext(ctx)
	connection, connected := gethrpc.ClientFromContext(ctx)
	if !notifies || !connected {
		return nil, gethrpc.ErrNotificationsUnsupported
	}
	leave, err := s.subscribers.enter(s.source(ctx))
	if err != nil {
		return nil, err
	}
	source, err := s.Clients[s.chain.ID].subscribe(ctx, ethrpc.Given(args))
	if err != nil {
		leave()
		return nil, s.link.explain("eth_subscribe over WebSocket", err)
	}
	sub := notifier.CreateSubscription()
	go func() {
		<-ctx.Done() // until the call is answered, the notifier would keep any number of events
		for event := source.Next(); event != nil; event = source.Next() {
			if notifier.Notify(sub.ID, json.RawMessage(event)) != nil {
				connection.Close()
				return
			}
		}
	}()
	go func() {
		defer leave()
		defer source.Close()
		select {
		case <-sub.Err():
		case <-source.Done():
			connection.Close()
		}
	}()
	return sub, nil
}

// source is the address that a subscription counts for, if any.
func (s *server) source(ctx context.Context) string {
	if s.Proxied {
		return ""
	}
	return gethrpc.PeerInfoFromContext(ctx).RemoteAddr
}
