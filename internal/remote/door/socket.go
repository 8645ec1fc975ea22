package door

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
)

// op-geth's server parses a WebSocket's messages as they arrive, and has no hook before that. So it gets a connection that holds each
// message back until it is complete and has a seat. Checking the frames (RFC 6455, section 5.2) remains the server's job.
//
// The connection's later messages wait with it. Only the server can refuse a message: to close the connection would end its
// subscriptions, which not every library survives.

const (
	finalBit   = 0x80 // of a frame's first byte
	controlBit = 0x08
	opcodeBits = 0x0f
	closeFrame = 0x08
	maskBit    = 0x80 // of its second byte
	maskSize   = 4

	maxHeaders = 256 << 10 // bytes, of one message
	maxControl = 125       // bytes, of a control frame's payload

	// readAhead is small, as every idle connection keeps it. Larger reads pass it by.
	readAhead = 512

	// parseWait is how long a single small call waits to be parsed. It then goes on without a seat, to get one or a refusal as a
	// call. The server thus also reads on, and finds out if the peer has left.
	parseWait = 3 * time.Second

	// socketSize is about what a connection takes, with its goroutines. Any other message has no limit on its wait, and nobody
	// notices meanwhile if the peer leaves. So its connection counts in the room.
	socketSize = 48 << 10

	closeTooLarge = 1009
	closeTryLater = 1013
	// closeTime is how long a peer that is refused has to finish sending, and to answer the close frame.
	closeTime = 5 * time.Second
)

// upgrader hands out a socket in place of its connection.
type upgrader struct {
	http.ResponseWriter
	door      *Door
	chain     string
	handshake *request
}

// Hijack implements http.Hijacker.
func (u *upgrader) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	u.handshake.Leave()
	conn, buffered, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	early, _ := buffered.Peek(buffered.Reader.Buffered())
	s := u.door.newSocket(conn, io.MultiReader(bytes.NewReader(bytes.Clone(early)), conn), u.chain, u.handshake.remote)
	buffered.Reader.Reset(s)
	return s, buffered, nil
}

// Unwrap implements the interface that http.ResponseController expects.
func (u *upgrader) Unwrap() http.ResponseWriter { return u.ResponseWriter }

type socket struct {
	net.Conn
	door           *Door
	in             *bufio.Reader
	remote, caller string
	visit          *overload.Visit // of the frames that the server reads
	open           context.Context
	cancel         func()
	closed         atomic.Bool

	writing sync.Mutex // locked while the peer has yet to take some bytes

	message atomic.Pointer[body] // its frames so far
	upload  upload
	size    int    // of their payloads
	headers int    // of their headers
	ready   []byte // frames that the server may read
	err     error  // what it gets after them
	// unread is set once the peer is refused, and says how much is left of the frame that it sends.
	unread atomic.Pointer[uint64]
}

func (d *Door) newSocket(conn net.Conn, in io.Reader, chain, remote string) *socket {
	s := &socket{Conn: conn, door: d, upload: upload{Door: d}, in: bufio.NewReaderSize(in, readAhead), remote: remote, caller: d.callerOf(remote)}
	s.open, s.cancel = context.WithCancel(context.Background())
	s.visit = d.cfg.Gate.Visit(chain, s.caller)
	s.message.Store(d.room.begin(s.caller))
	return s
}

// address is that of a request, which may be a user's behind a proxy.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// RemoteAddr implements net.Conn.
func (s *socket) RemoteAddr() net.Addr { return address(s.remote) }

// Read implements net.Conn.
func (s *socket) Read(p []byte) (int, error) {
	for len(s.ready) == 0 {
		s.visit.Leave() // the server has parsed what it had
		if s.headers == 0 || s.err != nil {
			s.message.Swap(s.door.room.begin(s.caller)).release()
		}
		if s.err != nil {
			return 0, s.err
		}
		s.awaitPeer()
		s.err = s.readFrame()
	}
	n := copy(p, s.ready)
	s.ready = s.ready[n:]
	if len(s.ready) == 0 {
		s.ready = nil // an idle connection keeps no large message alive
	}
	return n, nil
}

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.Conn.Write(p)
}

// awaitPeer holds further requests back while their sender takes no answers. The server would keep a goroutine for each.
// Its deadline for a write ends the wait.
func (s *socket) awaitPeer() {
	s.writing.Lock()
	defer s.writing.Unlock()
}

// Close implements net.Conn.
func (s *socket) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	s.cancel()
	s.visit.Leave()
	s.message.Load().release()
	if unread := s.unread.Swap(nil); unread != nil {
		go s.linger(*unread)
		return nil
	}
	return s.Conn.Close()
}

// linger closes the connection once the peer has. With bytes unread, it would get a reset in place of the close frame.
func (s *socket) linger(unread uint64) {
	defer s.Conn.Close()
	rest := upload{Door: s.door}
	err := s.SetReadDeadline(time.Now().Add(closeTime))
	for closed := false; err == nil; {
		_, err = rest.copyUpTo(context.Background(), io.Discard, s.in, int64(min(unread, maxDiscarded)))
		if err != nil || closed {
			return
		}
		var header []byte
		header, unread, _, err = readHeader(s.in)
		closed = err == nil && header[0]&opcodeBits == closeFrame
	}
}

func (s *socket) readFrame() error {
	header, size, mask, err := readHeader(s.in)
	if err != nil {
		return err
	}
	if header[0]&controlBit != 0 { // it may come between the frames of a message
		return s.readControl(header, size)
	}
	// Frames may be empty, so their headers have a limit too.
	if size > uint64(maxRequest-s.size) || s.headers > maxHeaders {
		return s.refuse(closeTooLarge, size)
	}
	s.size += int(size)
	s.headers += len(header)
	if header[1]&maskBit != 0 { // the payload is kept without it, so that it can be scanned
		clear(header[len(header)-maskSize:])
	}
	message := s.message.Load()
	_, _ = message.Write(header)
	s.upload.unpaced += int64(len(header))
	got, err := s.upload.copyUpTo(s.open, &unmasking{to: message, mask: mask}, s.in, int64(size))
	switch {
	case err != nil:
		return err
	case got < int64(size):
		return io.ErrUnexpectedEOF
	case header[0]&finalBit == 0:
		return nil
	}
	s.size, s.headers, s.upload.unpaced = 0, 0, 0
	return s.admit(message)
}

func (s *socket) readControl(header []byte, size uint64) error {
	if size > maxControl {
		return s.refuse(closeTooLarge, size)
	}
	frame := append(header, make([]byte, size)...)
	if _, err := io.ReadFull(s.in, frame[len(header):]); err != nil {
		return err
	}
	if err := s.await(s.open, overload.Check, len(frame)); err != nil {
		return err
	}
	s.visit.Leave() // the server may wait to write a pong
	s.ready = frame
	return nil
}

// admit makes a whole message ready, once it has a seat.
func (s *socket) admit(message *body) error {
	frames, _ := message.peek()
	class, counted := scan(frames)
	size := len(frames)
	if counted > 0 {
		s.door.awaitQuota(s.open, s.remote)
	}
	patience, end := context.WithCancel(s.open)
	defer end()
	if counted <= 1 && size <= free {
		defer s.door.cfg.Clock.AfterFunc(parseWait, end).Stop()
	} else {
		message.waitWith(socketSize, end)
	}
	if err := s.await(patience, class, size); err != nil {
		return err
	}
	if !message.keep() {
		return s.refuse(closeTryLater, 0)
	}
	s.ready = message.handOver()
	return nil
}

// await returns with a seat, or without one when its patience ends. It fails if the connection is closed.
func (s *socket) await(patience context.Context, class overload.Class, size int) error {
	_ = s.visit.Await(patience, classFrom(s.remote, size, class), size)
	if s.open.Err() != nil { // the server may read no more
		s.visit.Leave()
		return net.ErrClosed
	}
	return nil
}

// refuse gives the server a close frame, whose code it sends back to the client. Writing one here could split a frame of the server's.
func (s *socket) refuse(code uint16, unread uint64) error {
	s.unread.Store(&unread)
	s.ready = binary.BigEndian.AppendUint16([]byte{finalBit | closeFrame, maskBit | 2, 0, 0, 0, 0}, code)
	return io.EOF
}

// unmasking takes a frame's payload, which it may change.
type unmasking struct {
	to   io.Writer
	mask [maskSize]byte
	at   int
}

func (u *unmasking) Write(p []byte) (int, error) {
	for i := range p {
		p[i] ^= u.mask[(u.at+i)%maskSize]
	}
	u.at += len(p)
	return u.to.Write(p)
}

// readHeader returns a frame's header, and the size and mask of its payload.
func readHeader(in *bufio.Reader) (header []byte, size uint64, mask [maskSize]byte, err error) {
	start, err := in.Peek(2)
	if err != nil {
		return nil, 0, mask, err
	}
	size = uint64(start[1] &^ maskBit)
	sizeEnd := 2
	switch size {
	case 126:
		sizeEnd += 2
	case 127:
		sizeEnd += 8
	}
	end := sizeEnd
	if start[1]&maskBit != 0 {
		end += maskSize
	}
	header = make([]byte, end)
	if _, err := io.ReadFull(in, header); err != nil {
		return nil, 0, mask, err
	}
	if sizeEnd > 2 {
		size = 0
		for _, b := range header[2:sizeEnd] {
			size = size<<8 | uint64(b)
		}
	}
	copy(mask[:], header[sizeEnd:])
	return header, size, mask, nil
}
