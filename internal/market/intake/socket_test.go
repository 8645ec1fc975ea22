package intake

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

type sizer struct{ calls atomic.Int64 }

func (s *sizer) Size(param json.RawMessage) int {
	s.calls.Add(1)
	return len(param)
}

// serveSockets serves test_size over WebSocket, behind the allowance.
func serveSockets(t *testing.T, in *Requests) (*sizer, func() *websocket.Conn) {
	service := new(sizer)
	h := gethrpc.NewServer()
	require.NoError(t, h.RegisterName("test", service))
	listening := httptest.NewServer(in.Handler(h.WebsocketHandler(nil)))
	t.Cleanup(listening.Close)
	t.Cleanup(h.Stop)
	return service, func() *websocket.Conn {
		conn, _, err := websocket.Dial(t.Context(), listening.URL, nil) //nolint:bodyclose // Dial has closed it
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.CloseNow() })
		return conn
	}
}

// send writes a message in frames of 70,000 bytes.
func send(t *testing.T, conn *websocket.Conn, message []byte) {
	w, err := conn.Writer(t.Context(), websocket.MessageText)
	require.NoError(t, err)
	for part := range slices.Chunk(message, 70_000) {
		_, err := w.Write(part)
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
}

func requireAnswer(t *testing.T, conn *websocket.Conn) {
	t.Helper()
	_, answer, err := conn.Read(t.Context())
	require.NoError(t, err)
	require.Contains(t, string(answer), `"result":`)
}

func TestSocketsShareTheAllowance(t *testing.T) {
	in := NewRequests(paid(30_000_000), still, unlimited)
	in.socketWait = 0
	require.NoError(t, in.admit(t.Context(), "", make([]byte, maxRequest-300<<10), 0))
	service, dial := serveSockets(t, in)
	conn := dial()
	large := request(bundle(t, 100<<10, stranger))
	for _, message := range [][]byte{large, request(bundle(t, 100<<10, payer)), request(bundle(t, 0, stranger))} {
		send(t, conn, message)
		requireAnswer(t, conn)
	}
	send(t, conn, large)
	_, _, err := conn.Read(t.Context())
	require.Equal(t, websocket.StatusTryAgainLater, websocket.CloseStatus(err))
	require.EqualValues(t, 3, service.calls.Load())
}

func TestSocketWaitsAlone(t *testing.T) {
	var seconds atomic.Int64
	in := NewRequests(paid(0), func() time.Time { return time.Unix(seconds.Load(), 0) }, unlimited)
	in.socketWait = time.Hour
	require.NoError(t, in.admit(t.Context(), "", make([]byte, maxRequest), 0))
	service, dial := serveSockets(t, in)
	waits, other := dial(), dial()
	send(t, waits, request(bundle(t, 100<<10, stranger)))
	wait.Until(t, func() bool { return in.waiting.Load() > 0 })
	send(t, other, request(bundle(t, 0, stranger)))
	requireAnswer(t, other)
	require.EqualValues(t, 1, service.calls.Load())
	seconds.Add(1)
	requireAnswer(t, waits)
}

func TestFrames(t *testing.T) {
	const (
		first    = "\x01\x82\x01\x02\x03\x04``" // "ab"
		ping     = "\x89\x80\x00\x00\x00\x00"
		last     = "\x80\x81\x01\x00\x00\x00b" // "c"
		empty    = "\x00\x80\x00\x00\x00\x00"
		tooLarge = "\x88\x82\x00\x00\x00\x00\x03\xf1"
	)
	for name, c := range map[string]struct{ in, out, admitted string }{
		"a ping passes a message": {first + ping + last, ping + first + last, "abc"},
		"an unfinished message":   {first, "", ""},
		"an unfinished frame":     {first + last[:len(last)-1], "", ""},
		"the largest length":      {"\x81\xff" + strings.Repeat("\xff", 8+maskSize), tooLarge, ""},
		"too large together":      {first + "\x80\xff\x00\x00\x00\x00\x00\x4f\xff\xff\x00\x00\x00\x00", tooLarge, ""},
		"empty frames":            {first + strings.Repeat(empty, maxHeaders/len(empty)+2), tooLarge, ""},
	} {
		var admitted bytes.Buffer
		out, _ := io.ReadAll(&socket{in: bufio.NewReader(strings.NewReader(c.in)), admit: func(message []byte) error {
			_, err := admitted.Write(message)
			return err
		}})
		require.Equal(t, c.out, string(out), name)
		require.Equal(t, c.admitted, admitted.String(), name)
	}
}

// The server keeps a goroutine for each answer that it cannot write.
func TestPeerThatTakesNoAnswersIsNotRead(t *testing.T) {
	ours, peer := net.Pipe()
	defer peer.Close()
	var taken atomic.Bool
	s := &socket{Conn: ours, in: bufio.NewReader(bytes.NewReader([]byte{finalBit | 1, 1, '1'})), admit: func([]byte) error {
		if !taken.Load() {
			return io.ErrNoProgress
		}
		return nil
	}}
	go s.Write([]byte("ab"))
	_, err := peer.Read(make([]byte, 1))
	require.NoError(t, err)
	time.AfterFunc(50*time.Millisecond, func() {
		taken.Store(true)
		peer.Read(make([]byte, 1))
	})
	request, err := io.ReadAll(s)
	require.NoError(t, err)
	require.Equal(t, []byte{finalBit | 1, 1, '1'}, request)
}
