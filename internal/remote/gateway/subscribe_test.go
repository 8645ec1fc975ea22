package gateway

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

// logSource hands each subscription of the client to the test.
type logSource struct {
	open   atomic.Int64
	notify chan func(any) error
}

func (s *logSource) Logs(ctx context.Context) (*gethrpc.Subscription, error) {
	notifier, _ := gethrpc.NotifierFromContext(ctx)
	sub := notifier.CreateSubscription()
	s.open.Add(1)
	go func() {
		<-sub.Err()
		s.open.Add(-1)
	}()
	s.notify <- func(event any) error { return notifier.Notify(sub.ID, event) }
	return sub, nil
}

func (w *world) logSource() *logSource {
	source := &logSource{notify: make(chan func(any) error, 1)}
	require.NoError(w.t, w.heads.RegisterName("eth", source))
	return source
}

// visit subscribes over a connection that reads only when the test does.
func (w *world) visit(source *logSource) (*websocket.Conn, func(any) error) {
	conn, response, err := websocket.DefaultDialer.Dial(strings.Replace(w.url, "http", "ws", 1), nil)
	require.NoError(w.t, err)
	response.Body.Close()
	require.NoError(w.t, conn.WriteJSON(object{"jsonrpc": "2.0", "id": 1, "method": "eth_subscribe", "params": []any{"logs"}}))
	require.NoError(w.t, conn.ReadJSON(new(any)))
	return conn, wait.Next(w.t, source.notify)
}

func liveHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // pools keep their contents for one round
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

func TestEndedSubscriptionsKeepNothing(t *testing.T) {
	const visitors, bytesEach = 500, 2000
	w := newWorld(t)
	source, before := w.logSource(), liveHeap()
	for range visitors {
		conn, _ := w.visit(source)
		conn.Close()
	}
	wait.Until(t, func() bool { return source.open.Load() == 0 && liveHeap() < before+visitors*bytesEach })
}

func TestSubscriberMayBeAFullBlockBehind(t *testing.T) {
	const logs = 18_000
	w, data := newWorld(t), strings.Repeat("a", fullBlock/logs)
	conn, notify := w.visit(w.logSource())
	defer conn.Close()
	for i := range logs {
		require.NoError(t, notify(fmt.Sprint(i, data)))
	}
	for i := range logs {
		_, text, err := conn.ReadMessage()
		require.NoError(t, err)
		require.Contains(t, string(text), fmt.Sprintf(`"%da`, i))
	}
}
