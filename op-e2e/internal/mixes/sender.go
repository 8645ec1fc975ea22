package mixes

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

const (
	// tick is how often the requests that are due leave.
	tick = 5 * time.Millisecond
	// The node limits connections by their TCP peer, which here is the loopback for all. So a flow keeps to the limit for each of its
	// addresses, and five flows together leave some of the node's connections to the wallets.
	connectionsOfAddress, connectionsOfFlow = 512, 750
	// mostBytes is what one flow sends in a second, and mostSignedBytes what it sends of calls that it has to sign.
	mostBytes, mostSignedBytes = 125e6, 25e6
	// mostRequest is a little more than the node takes. A batch is cut off there.
	mostRequest = 6 << 20
	// A flow repeats up to variants requests, which together have up to variantBytes.
	variants, variantBytes = 64, 16 << 20
	// socketRequests is how many requests a WebSocket takes before another one is opened, if the flow has too few.
	socketRequests = 8
	// hangUpAfter is time for the node to begin with a request. trickle is the pause of slow callers between two bytes.
	hangUpAfter, trickle = 50 * time.Millisecond, time.Second
	// missing is how many of its last bytes an unfinished request sends one by one, without the very last.
	missing = 40
)

// errChurn ends a WebSocket whose address is replaced.
var errChurn = errors.New("the address is replaced")

// Tally counts a flow's requests. One that was sent may have no answer, by its manner or because the flow has ended.
type Tally struct {
	Due     int64   `json:"due"`
	Sent    int64   `json:"sent"`    // the others found the flow's connections busy, or its bytes used up
	Served  int64   `json:"served"`  // a WebSocket's notifications count too
	Failed  int64   `json:"failed"`  // the answer begins with an error that is no refusal
	Refused int64   `json:"refused"` // with the status 429 or 503, or the code -32005
	Broken  int64   `json:"broken"`  // connections that the node has closed
	MB      float64 `json:"mb"`      // sent
}

func (t Tally) String() string {
	return fmt.Sprintf("%d of %d sent in %.0f MB, %d served, %d failed, %d refused, %d broken", t.Sent, t.Due, t.MB, t.Served, t.Failed, t.Refused, t.Broken)
}

// sender sends one flow. It writes HTTP itself, as net/http's client would cost as much as the node's server.
type sender struct {
	Flow
	kind kind
	host string // and port
	shot shot

	// Only run changes these.
	began     time.Time
	made      [][]byte // the variants so far
	madeBytes int
	open      int64 // connections

	requests    chan []byte  // for whichever connection is free
	idle        atomic.Int64 // connections that wait for a request
	callers     atomic.Int64 // counts the addresses that were taken
	connections sync.WaitGroup

	served, failed, refused, broken atomic.Int64
}

func newSender(f Flow, w *world, url string, random *rand.Rand) *sender {
	return &sender{
		Flow: f, kind: kindNamed(f.Kind), host: strings.TrimPrefix(url, "http://"), requests: make(chan []byte, connectionsOfFlow),
		shot: shot{world: w, dice: dice{random}, path: f.Path, chain: w.chains[f.Chain]},
	}
}

// run keeps the flow's pace whatever the node answers. At the end it closes all its connections.
func (s *sender) run(ctx context.Context, lasts time.Duration) (t Tally) {
	ctx, end := context.WithTimeout(ctx, lasts)
	defer end()
	allowance := mostBytes
	if s.fresh() {
		allowance = mostSignedBytes
	}
	s.began = time.Now()
	var last, due, sentBytes float64
	for generator.Sleep(ctx, tick) {
		now := time.Since(s.began).Seconds()
		due += s.rateAt(now, lasts.Seconds()) * (now - last)
		last = now
		for ; float64(t.Due) < due; t.Due++ {
			if sentBytes > allowance*now || ctx.Err() != nil || !s.makeRoom(ctx, t.Sent) {
				continue
			}
			body := s.body(t.Sent)
			s.requests <- body
			t.Sent++
			sentBytes += float64(len(body))
		}
	}
	s.connections.Wait()
	close(s.requests)
	for unsent := range s.requests {
		t.Sent--
		sentBytes -= float64(len(unsent))
	}
	t.Served, t.Failed, t.Refused, t.Broken, t.MB = s.served.Load(), s.failed.Load(), s.refused.Load(), s.broken.Load(), sentBytes/1e6
	return t
}

// fresh says that each request is made anew. That is no use if the node never gets all of it.
func (s *sender) fresh() bool { return s.kind.fresh && s.Manner != unfinished && s.Manner != headless }

// makeRoom says whether a connection can take the next request, and opens one if that is needed.
func (s *sender) makeRoom(ctx context.Context, sent int64) bool {
	waiting := int64(len(s.requests))
	if waiting == connectionsOfFlow {
		return false
	}
	room := waiting < s.idle.Load()
	wanted := !room
	if s.Socket && s.Manner != hangsUp && s.Manner != unfinished {
		// It takes requests without waiting for answers. But it has one address, so each address needs its own.
		room = waiting < s.open*socketRequests
		wanted = !room || s.open < int64(s.Addresses) && s.open <= sent/socketRequests
	}
	if !wanted || s.open == int64(min(connectionsOfFlow, connectionsOfAddress*s.Addresses)) {
		return room
	}
	s.open++
	s.connections.Go(func() { s.serve(ctx) })
	return true
}

// nextAddress is that of a request by HTTP, or of a WebSocket.
func (s *sender) nextAddress() netip.Addr {
	i := s.FirstAddress + int(s.callers.Add(1))%s.Addresses
	if s.Churn > 0 {
		i += s.Addresses * int(time.Since(s.began).Seconds()/s.Churn)
	}
	if s.IPv6 {
		return caller.Stranger6(i)
	}
	return caller.Stranger(i)
}

func (s *sender) body(turn int64) []byte {
	if s.fresh() {
		return s.newBody()
	}
	if len(s.made) < variants && s.madeBytes < variantBytes {
		s.made = append(s.made, s.newBody())
		s.madeBytes += len(s.made[len(s.made)-1])
	}
	return s.made[int(turn)%len(s.made)]
}

func (s *sender) newBody() []byte {
	body := s.calls()
	if s.Manner == unfinished { // with spaces, which JSON allows
		body = append(body, bytes.Repeat([]byte{' '}, max(missing, int(between(1000, 5e6, s.Size))-len(body)))...)
	}
	return body
}

func (s *sender) calls() []byte {
	if s.Batch == 0 {
		return []byte(s.call())
	}
	body := []byte{'['}
	for i := 0; i < s.Batch && len(body) < mostRequest; i++ {
		body = append(append(body, s.call()...), ',')
	}
	body[len(body)-1] = ']'
	return body
}

func (s *sender) call() string {
	s.shot.turn++
	s.shot.size = s.Size * (1 - s.shot.Float64()/5)
	return s.kind.call(s.shot)
}

// path has a wallet session for each address.
func (s *sender) path(from netip.Addr) string {
	switch s.Path {
	case gateway:
		return fmt.Sprintf("%s/%d", gateway, s.shot.chain)
	case session:
		return fmt.Sprintf("%s/0x%x%032x/%d", session, from.As16(), s.FirstAddress, s.shot.chain)
	}
	return string(root)
}

// next waits for a request.
func (s *sender) next(ctx context.Context) ([]byte, bool) {
	s.idle.Add(1)
	defer s.idle.Add(-1)
	select {
	case r := <-s.requests:
		return r, true
	case <-ctx.Done():
		return nil, false
	}
}

// serve is one of the flow's connections. When that has ended, it dials again for the next request.
func (s *sender) serve(ctx context.Context) {
	for {
		first, ok := s.next(ctx)
		if !ok {
			return
		}
		if err := s.connect(ctx, first); err != nil && ctx.Err() == nil && !errors.Is(err, errChurn) {
			s.broken.Add(1)
		}
	}
}

func (s *sender) connect(ctx context.Context, first []byte) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.host)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	tcp := conn.(*net.TCPConn)
	_ = tcp.SetLinger(0) // or closed connections would use up the loopback's ports
	if s.Manner == readsSlow {
		_ = tcp.SetReadBuffer(4096)
	}
	if s.Socket {
		return s.overSocket(ctx, conn, first)
	}
	return s.overHTTP(ctx, conn, first)
}

func (s *sender) overHTTP(ctx context.Context, conn net.Conn, body []byte) error {
	answers := bufio.NewReader(conn)
	for more := true; more; body, more = s.next(ctx) {
		from := s.nextAddress()
		head := fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\n%s: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n",
			s.path(from), s.host, caller.Header, from, len(body))
		if s.Gzip {
			head = append(head, "Accept-Encoding: gzip\r\n"...)
		}
		if s.Manner == headless {
			return leaveUnfinished(ctx, conn, append(head, "X-More: "+strings.Repeat("x", int(between(1000, 1e6, s.Size)))...))
		}
		head = append(head, "\r\n"...)
		if s.Manner == unfinished {
			return leaveUnfinished(ctx, conn, head, body)
		}
		whole := net.Buffers{head, body}
		_, unsent := whole.WriteTo(conn) // the node may have answered before it had all
		switch s.Manner {
		case hangsUp:
			generator.Sleep(ctx, hangUpAfter)
			return unsent
		case readsSlow:
			return readSlowly(ctx, conn)
		}
		res, err := http.ReadResponse(answers, nil)
		if err != nil {
			return err
		}
		err = s.count(res.StatusCode, res.Body)
		_ = res.Body.Close()
		if err != nil || res.Close || unsent != nil {
			return err
		}
	}
	return nil
}

func (s *sender) overSocket(ctx context.Context, conn net.Conn, body []byte) error {
	from := s.nextAddress()
	dialer := websocket.Dialer{NetDial: func(string, string) (net.Conn, error) { return conn, nil }, WriteBufferSize: 32 << 10}
	socket, res, err := dialer.DialContext(ctx, "ws://"+s.host+s.path(from), http.Header{caller.Header: {from.String()}})
	if res != nil {
		defer res.Body.Close()
	}
	if err != nil && res != nil {
		return s.count(res.StatusCode, res.Body)
	}
	if err != nil {
		return err
	}
	switch s.Manner {
	case unfinished: // the library would not leave a frame open. This one has a length of 64 bits, and a mask of zeros
		n := len(body)
		return leaveUnfinished(ctx, conn, []byte{0x81, 0xff, 0, 0, 0, 0, byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n), 0, 0, 0, 0}, body)
	case hangsUp:
		defer generator.Sleep(ctx, hangUpAfter)
		return socket.WriteMessage(websocket.TextMessage, body)
	}
	ctx, closed := context.WithCancelCause(ctx)
	defer closed(nil)
	if s.Churn > 0 {
		defer time.AfterFunc(time.Duration(s.Churn*float64(time.Second)), func() { closed(errChurn) }).Stop()
	}
	s.connections.Go(func() { closed(s.readSocket(ctx, conn, socket)) })
	for more := true; more; body, more = s.next(ctx) {
		if err := socket.WriteMessage(websocket.TextMessage, body); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (s *sender) readSocket(ctx context.Context, conn net.Conn, socket *websocket.Conn) error {
	if s.Manner == readsSlow {
		return readSlowly(ctx, conn)
	}
	for {
		_, message, err := socket.NextReader()
		if err != nil {
			return err
		}
		if err := s.count(http.StatusOK, message); err != nil {
			return err
		}
	}
}

// count judges an answer by its beginning, and throws the rest away. It does not unpack one.
func (s *sender) count(status int, answer io.Reader) error {
	var beginning [64]byte
	n, _ := io.ReadFull(answer, beginning[:])
	has := func(text string) bool { return bytes.Contains(beginning[:n], []byte(text)) }
	switch {
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable || has(`"code":-32005`):
		s.refused.Add(1)
	case status != http.StatusOK || has(`"error"`):
		s.failed.Add(1)
	default:
		s.served.Add(1)
	}
	_, err := io.Copy(io.Discard, answer)
	return err
}

// leaveUnfinished sends all but the end of some parts, and keeps the connection for as long as the node does.
func leaveUnfinished(ctx context.Context, conn net.Conn, parts ...[]byte) error {
	last := parts[len(parts)-1]
	most := append(net.Buffers(parts[:len(parts)-1:len(parts)-1]), last[:len(last)-missing])
	if _, err := most.WriteTo(conn); err != nil {
		return err
	}
	for rest := last[len(last)-missing:]; len(rest) > 1 && generator.Sleep(ctx, trickle); rest = rest[1:] {
		if _, err := conn.Write(rest[:1]); err != nil {
			return err
		}
	}
	_, err := io.Copy(io.Discard, conn)
	return err
}

// readSlowly takes a byte at a time.
func readSlowly(ctx context.Context, conn net.Conn) error {
	for generator.Sleep(ctx, trickle) {
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			return err
		}
	}
	return nil
}
