package door

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

// dial connects as alice, whom a proxy has named.
func (w world) dial(t *testing.T) *websocket.Conn {
	listening := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = alice
		w.Handler(w.server.WebsocketHandler(nil)).ServeHTTP(out, r)
	}))
	t.Cleanup(listening.Close)
	conn, _, err := websocket.Dial(t.Context(), listening.URL, nil) //nolint:bodyclose // Dial has closed it
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.CloseNow() })
	return conn
}

// send writes a message in frames of 70,001 bytes.
func send(t *testing.T, conn *websocket.Conn, message string) {
	w, err := conn.Writer(t.Context(), websocket.MessageText)
	require.NoError(t, err)
	for part := range slices.Chunk([]byte(message), 70_001) {
		_, err := w.Write(part)
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
}

func answerAt(t *testing.T, conn *websocket.Conn) string {
	t.Helper()
	_, answer, err := conn.Read(t.Context())
	require.NoError(t, err)
	return string(answer)
}

func (w world) roomIsEmpty() bool {
	w.room.mu.Lock()
	defer w.room.mu.Unlock()
	return w.room.total == 0
}

func TestSocketWaitsForASeat(t *testing.T) {
	w := newWorld(t, 0)
	conn := w.dial(t)
	send(t, conn, call("eth_remote"))
	require.Contains(t, answerAt(t, conn), alice)

	leave := w.occupy(t, overload.Check)
	send(t, conn, call("eth_getBalance", strings.Repeat("a", 1<<20)))
	wait.Until(t, func() bool { return w.cfg.Gate.Visit("", "").Waiting(overload.Simulation) > 0 })
	require.Zero(t, w.calls.Load())
	leave()
	require.Contains(t, answerAt(t, conn), `"result":1`)
	wait.Until(t, w.roomIsEmpty)
	w.occupy(t, overload.Check) // it has kept no seat
}

func TestCallsOnASocketCount(t *testing.T) {
	w := newWorld(t, 0.001)
	conn := w.dial(t)
	_, room := w.quota.take(time.Now(), w.quota.usedUntil.Keys()[0], 0)
	require.False(t, room, "its handshake has counted")

	w.quota.usedUntil.Purge()
	send(t, conn, batch(2, call("eth_none")))
	answer := answerAt(t, conn)
	require.Contains(t, answer, "does not exist")
	require.Contains(t, answer, `"id":7,"error":{"code":-32005`)
}

// The peer is still writing when it is refused, and reads only afterwards.
func TestMessageThatIsTooLargeEndsWithItsCode(t *testing.T) {
	w := newWorld(t, 0)
	for _, write := range []func(*websocket.Conn, string){
		func(conn *websocket.Conn, message string) { send(t, conn, message) },
		func(conn *websocket.Conn, message string) {
			require.NoError(t, conn.Write(t.Context(), websocket.MessageText, []byte(message)))
		},
	} {
		conn := w.dial(t)
		write(conn, padded(maxRequest))
		require.Contains(t, answerAt(t, conn), `"result":1`)
		write(conn, padded(4*maxRequest))
		_, _, err := conn.Read(t.Context())
		require.Equal(t, websocket.StatusMessageTooBig, websocket.CloseStatus(err), err)
	}
	wait.Until(t, w.roomIsEmpty)
}

func TestUnfinishedMessagesTakeRoom(t *testing.T) {
	w := newWorld(t, 0)
	conn := w.dial(t)
	message, err := conn.Writer(t.Context(), websocket.MessageText)
	require.NoError(t, err)
	_, err = message.Write([]byte(padded(4 << 20)))
	require.NoError(t, err)
	wait.Until(t, func() bool {
		w.room.mu.Lock()
		defer w.room.mu.Unlock()
		return w.room.total > 3<<20
	})
	for i := range 15 {
		require.True(t, w.room.begin(string(rune(i))).reserve(2<<20))
	}
	require.NoError(t, message.Close())
	_, _, err = conn.Read(t.Context())
	require.Equal(t, websocket.StatusTryAgainLater, websocket.CloseStatus(err))
}

func TestFrames(t *testing.T) {
	const (
		first    = "\x01\x82\x01\x02\x03\x04``"
		ping     = "\x89\x80\x00\x00\x00\x00"
		last     = "\x80\x81\x01\x00\x00\x00b"
		unmasked = "\x01\x82\x00\x00\x00\x00ab" + "\x80\x81\x00\x00\x00\x00c"
		empty    = "\x00\x80\x00\x00\x00\x00"
		tooLarge = "\x88\x82\x00\x00\x00\x00\x03\xf1"
	)
	for name, c := range map[string]struct{ in, out string }{
		"a ping passes a message": {first + ping + last + first + last, ping + unmasked + unmasked},
		"an unfinished message":   {first, ""},
		"an unfinished frame":     {first + last[:len(last)-1], ""},
		"the largest length":      {"\x81\xff" + strings.Repeat("\xff", 8+maskSize), tooLarge},
		"too large together":      {first + "\x80\xff\x00\x00\x00\x00\x00\x4f\xff\xff\x00\x00\x00\x00", tooLarge},
		"empty frames":            {first + strings.Repeat(empty, maxHeaders/len(empty)+2), tooLarge},
		"a large ping":            {"\x89\xfe\x10\x00\x00\x00\x00\x00", tooLarge},
	} {
		w := newWorld(t, 0)
		out, _ := io.ReadAll(w.newSocket(nil, strings.NewReader(c.in), "", alice))
		require.Equal(t, c.out, string(out), name)
		require.True(t, w.roomIsEmpty(), name)
	}
}

// The server keeps a goroutine for each answer that it cannot write.
func TestPeerThatTakesNoAnswersIsNotRead(t *testing.T) {
	ours, peer := net.Pipe()
	defer peer.Close()
	var taken atomic.Bool
	s := newWorld(t, 0).newSocket(ours, bytes.NewReader([]byte{finalBit | 1, 1, '1'}), "", alice)
	go s.Write([]byte("ab"))
	_, err := peer.Read(make([]byte, 1))
	require.NoError(t, err)
	time.AfterFunc(50*time.Millisecond, func() {
		taken.Store(true)
		peer.Read(make([]byte, 1))
	})
	request, err := io.ReadAll(s)
	require.NoError(t, err)
	require.True(t, taken.Load())
	require.Equal(t, []byte{finalBit | 1, 1, '1'}, request)
}

func TestSmallFramesShareTheUploadsRate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, began := newWorld(t, 0), time.Now()
		const seconds = 2
		frame := "\x00\x7e\x04\x00" + strings.Repeat("x", 1<<10)
		unfinished := strings.Repeat(frame, 1<<10)
		var uploads sync.WaitGroup
		for range (roomSize + seconds*int(w.uploads.Limit())) / len(unfinished) {
			uploads.Go(func() { io.ReadAll(w.newSocket(nil, strings.NewReader(unfinished), "", alice)) })
		}
		uploads.Wait()
		require.InDelta(t, seconds, time.Since(began).Seconds(), 0.2)
	})
}

// pipeTo is a client's way to the door without a network, so that it runs on a bubble's clock.
type pipeTo struct {
	world
	served *sync.WaitGroup
}

type hijackable struct {
	*httptest.ResponseRecorder
	conn net.Conn
}

func (h hijackable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(bufio.NewReader(h.conn), bufio.NewWriter(h.conn)), nil
}

func (p pipeTo) dial(t *testing.T) *websocket.Conn {
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		p.served.Go(func() {
			if r, err := http.ReadRequest(bufio.NewReader(ours)); assert.NoError(t, err) {
				r.RemoteAddr = alice
				p.Handler(p.server.WebsocketHandler(nil)).ServeHTTP(hijackable{httptest.NewRecorder(), ours}, r)
			}
		})
		return theirs, nil
	}}
	conn, _, err := websocket.Dial(t.Context(), "ws://door", &websocket.DialOptions{HTTPClient: &http.Client{Transport: transport}}) //nolint:bodyclose // Dial has closed it
	require.NoError(t, err)
	return conn
}

func TestSocketIsRefusedAndNotKeptWaiting(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := pipeTo{newWorld(t, 0), new(sync.WaitGroup)}
		stays, leaves := p.dial(t), p.dial(t)
		leave := p.occupy(t, overload.Check)
		began := time.Now()
		send(t, stays, read)
		require.Contains(t, answerAt(t, stays), `"id":7,"error":{"code":-32005`)
		require.Less(t, time.Since(began), 10*time.Second, "viem's patience")

		began = time.Now()
		send(t, leaves, read)
		require.NoError(t, leaves.CloseNow())
		require.NoError(t, stays.CloseNow())
		p.served.Wait()
		require.Less(t, time.Since(began), 10*time.Second, "both connections have ended")
		require.Zero(t, p.calls.Load())
		leave()
	})
}

func TestSocketsThatWaitTakeRoom(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		leave := w.occupy(t, overload.Check)
		const sockets = 2000
		message := "\x81\x7e\x20\x00" + padded(8<<10)
		var waiting atomic.Int64
		for range sockets {
			waiting.Add(1)
			go func() {
				defer waiting.Add(-1)
				io.ReadAll(w.newSocket(nil, strings.NewReader(message), "", alice))
			}()
			synctest.Wait()
		}
		require.InDelta(t, roomSize*3/2/socketSize, waiting.Load(), 100)
		leave()
		synctest.Wait()
		require.Zero(t, waiting.Load())
		require.True(t, w.roomIsEmpty())
	})
}
