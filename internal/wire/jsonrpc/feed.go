package jsonrpc

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/segmentio/encoding/json"
)

// A feed asks its server something now and then, and ends after twice as long without any message.
const feedPing = 30 * time.Second

// ErrBacklog ends the subscription that is furthest behind, once a Feed holds too many bytes.
var ErrBacklog = errors.New("the subscriber is too far behind")

// Feed carries subscriptions of eth_subscribe over one WebSocket. go-ethereum's client bounds their backlogs only by count, and
// keeps those that have ended. A Feed never stops reading, because op-geth's chain would wait for that.
type Feed struct {
	socket     webSocket
	maxBacklog int
	alive      context.Context
	end        context.CancelCauseFunc
	lastID     atomic.Uint64
	writing    sync.Mutex

	mu      sync.Mutex
	asked   map[uint64]*Subscription // by the ID of the request
	active  map[string]*Subscription
	backlog int // bytes, of all
}

// Subscription has the notifications that its reader has yet to take.
type Subscription struct {
	// Context ends with the subscription, and has the cause.
	context.Context
	feed  *Feed
	end   context.CancelCauseFunc
	begun chan struct{}
	news  chan struct{} // full if the queue may have some

	// The feed's lock guards these.
	id      string
	queue   [][]byte
	backlog int
}

// DialFeed connects. The subscriptions may together be behind by maxBacklog bytes.
func DialFeed(ctx context.Context, u url.URL, maxBacklog int) (*Feed, error) {
	s, err := dialWebSocket(ctx, u, nil)
	if err != nil {
		return nil, err
	}
	f := &Feed{socket: s, maxBacklog: maxBacklog, asked: map[uint64]*Subscription{}, active: map[string]*Subscription{}}
	f.alive, f.end = context.WithCancelCause(context.Background())
	go func() { f.end(f.read()) }()
	go f.keepAlive()
	return f, nil
}

// Close ends all subscriptions.
func (f *Feed) Close() { f.end(rpc.ErrClientQuit) }

// Ended says that the connection is closed or lost. A Feed does not reconnect.
func (f *Feed) Ended() bool { return f.alive.Err() != nil }

func (f *Feed) keepAlive() {
	defer f.socket.Close()
	for {
		select {
		case <-time.After(feedPing):
			f.send(pingID, "eth_chainId")
		case <-f.alive.Done():
			return
		}
	}
}

// pingID is that of the requests whose answers do not matter.
const pingID = 0

// send ends the feed if it fails.
func (f *Feed) send(id uint64, method string, args ...any) {
	text, _, err := encode([]rpc.BatchElem{{Method: method, Args: args}}, id, false)
	f.writing.Lock()
	defer f.writing.Unlock()
	if err == nil {
		err = errors.Join(f.socket.SetWriteDeadline(time.Now().Add(defaultWriteTime)), f.socket.write(text))
	}
	if err != nil {
		f.end(err)
	}
}

// Subscribe begins a subscription, which the caller has to Close.
func (f *Feed) Subscribe(ctx context.Context, args ...any) (*Subscription, error) {
	id := f.lastID.Add(1)
	s := &Subscription{feed: f, begun: make(chan struct{}), news: make(chan struct{}, 1)}
	s.Context, s.end = context.WithCancelCause(f.alive)
	f.mu.Lock()
	f.asked[id] = s
	f.mu.Unlock()
	f.send(id, "eth_subscribe", args...)
	select {
	case <-s.begun:
		return s, nil
	case <-s.Done():
	case <-ctx.Done():
		s.end(ctx.Err())
	}
	f.mu.Lock()
	delete(f.asked, id)
	f.mu.Unlock()
	s.Close()
	return nil, context.Cause(s)
}

func (f *Feed) read() error {
	for {
		if err := f.socket.SetReadDeadline(time.Now().Add(2 * feedPing)); err != nil {
			return err
		}
		text, err := f.socket.read()
		if err != nil {
			return err
		}
		var m struct {
			ID     uint64
			Result json.RawMessage
			Error  *rpc.JsonError
			Params struct {
				Subscription string
				Result       json.RawMessage
			}
		}
		if err := json.Unmarshal(text, &m); err != nil {
			return err
		}
		if m.ID == pingID {
			f.notify(m.Params.Subscription, m.Params.Result)
		} else {
			f.begin(&message{ID: m.ID, Result: m.Result, Error: m.Error})
		}
	}
}

// begin takes the answer to eth_subscribe.
func (f *Feed) begin(answer *message) {
	var id string
	err := answer.decode(&id)
	f.mu.Lock()
	defer f.mu.Unlock()
	s, awaited := f.asked[answer.ID]
	delete(f.asked, answer.ID)
	switch {
	case awaited && err == nil:
		s.id = id
		f.active[id] = s
		close(s.begun)
	case awaited:
		s.end(err)
	case err == nil:
		go f.send(pingID, "eth_unsubscribe", id)
	}
}

func (f *Feed) notify(id string, event []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.active[id]
	if s == nil {
		return
	}
	s.queue = append(s.queue, event)
	s.hold(len(event))
	select {
	case s.news <- struct{}{}:
	default:
	}
	for f.backlog > f.maxBacklog {
		slowest := slices.MaxFunc(slices.Collect(maps.Values(f.active)), func(a, b *Subscription) int { return a.backlog - b.backlog })
		slowest.drop(ErrBacklog)
	}
}

// hold needs the feed's lock.
func (s *Subscription) hold(size int) {
	s.backlog += size
	s.feed.backlog += size
}

// drop needs the feed's lock.
func (s *Subscription) drop(why error) {
	s.end(why)
	s.hold(-s.backlog)
	s.queue = nil
	delete(s.feed.active, s.id)
}

// Next waits for a notification. It returns nil once the subscription has ended.
func (s *Subscription) Next() []byte {
	for {
		if event := s.take(); event != nil {
			return event
		}
		select {
		case <-s.news:
		case <-s.Done():
			return nil
		}
	}
}

func (s *Subscription) take() []byte {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	if len(s.queue) == 0 {
		s.queue = nil // its array may have held a whole block
		return nil
	}
	event := s.queue[0]
	s.queue[0] = nil
	s.queue = s.queue[1:]
	s.hold(-len(event))
	return event
}

// Close ends the subscription, also at the server.
func (s *Subscription) Close() {
	s.feed.mu.Lock()
	s.drop(context.Canceled)
	id := s.id
	s.feed.mu.Unlock()
	if id != "" {
		s.feed.send(pingID, "eth_unsubscribe", id)
	}
}
