package anvil

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"
)

// socket is a user's WebSocket. Its calls are answered in their order.
type socket struct {
	conn *websocket.Conn
	// mu guards writing. It is held for a whole call, so that no event overtakes the ID of its subscription.
	mu            sync.Mutex
	subscriptions map[gethrpc.ID]*gethrpc.ClientSubscription
}

var upgrader = websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}

func (c *connection) serveSocket(w http.ResponseWriter, r *http.Request) {
	conn, err := upgrader.Upgrade(w, r, nil)
	if err != nil { // the upgrader has answered
		return
	}
	conn.SetReadLimit(maxRequest)
	s := &socket{conn: conn, subscriptions: map[gethrpc.ID]*gethrpc.ClientSubscription{}}
	c.socket = s
	defer s.close()
	for {
		_, body, err := conn.ReadMessage()
		if err != nil {
			return
		}
		var call message
		if json.Unmarshal(body, &call) == nil && syncSends[call.Method] != "" { // it may wait for a later call to mine
			go func() {
				receipt := c.answer(r.Context(), body)
				s.write(func() any { return receipt })
			}()
			continue
		}
		s.write(func() any { return c.answer(r.Context(), body) })
	}
}

// write sends what a function returns, unless that is nil. No other write comes in between.
func (s *socket) write(produce func() any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if out := produce(); out != nil {
		_ = s.conn.WriteJSON(out) // the next read fails too
	}
}

func (s *socket) close() {
	s.conn.Close()
	for _, sub := range s.subscriptions {
		sub.Unsubscribe()
	}
}

func (s *socket) subscribe(ctx context.Context, at *gethrpc.Client, namespace string, r *request) (any, error) {
	events := make(chan json.RawMessage)
	sub, err := at.Subscribe(ctx, namespace, events, r.args()...)
	if err != nil {
		return nil, err
	}
	id := gethrpc.NewID()
	s.subscriptions[id] = sub
	go func() {
		for {
			select {
			case event := <-events:
				notice := message{Version: "2.0", Method: namespace + "_subscription", Params: fmt.Appendf(nil, `{"subscription":%q,"result":%s}`, id, event)}
				s.write(func() any { return notice })
			case err := <-sub.Err():
				if err != nil { // the user would miss events without knowing
					s.conn.Close()
				}
				return
			}
		}
	}()
	return id, nil
}

func (s *socket) unsubscribe(r *request) (any, error) {
	var id gethrpc.ID
	if err := r.decode(1, &id); err != nil {
		return nil, err
	}
	sub, known := s.subscriptions[id]
	if known {
		sub.Unsubscribe()
		delete(s.subscriptions, id)
	}
	return known, nil
}
