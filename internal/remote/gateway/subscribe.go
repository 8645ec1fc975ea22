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
	// maxBacklog is how many notifications a subscriber may be behind: the logs of a full block.
	maxBacklog = 4096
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
		if s.of[from]--; s.of[from] == 0 {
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
	if err := s.chain.Admit(ctx, ethrpc.CostSend); err != nil {
		return nil, err
	}
	leave, err := s.subscribers.enter(s.source(ctx))
	if err != nil {
		return nil, err
	}
	events := make(chan json.RawMessage, maxBacklog)
	// If the user left meanwhile, nobody would end the subscription at the client.
	source, err := s.Clients[s.chain.ID].subscribe(context.WithoutCancel(ctx), events, ethrpc.Given(args))
	if err != nil {
		leave()
		return nil, s.chain.Public("eth_subscribe over WebSocket", err)
	}
	sub := notifier.CreateSubscription()
	go func() {
		defer leave()
		defer source.Unsubscribe()
		for {
			select {
			case <-sub.Err():
				return
			case <-source.Err():
			case e := <-events:
				if len(events) < maxBacklog-1 && notifier.Notify(sub.ID, e) == nil {
					continue
				}
			}
			connection.Close()
			return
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
