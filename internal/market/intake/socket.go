package intake

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"sync"
)

// op-geth's server parses a WebSocket's messages as they arrive, and has no hook before that. So it gets a connection that holds each
// message back until it is complete and admitted. Checking the frames (RFC 6455, section 5.2) remains the server's job.

const (
	finalBit   = 0x80 // of a frame's first byte
	controlBit = 0x08
	closeFrame = 0x08
	maskBit    = 0x80 // of its second byte
	maskSize   = 4

	maxHeaders = 256 << 10 // bytes, of one message

	closeTooLarge = 1009
	closeTryLater = 1013
)

// upgrader hands out a socket in place of its connection.
type upgrader struct {
	http.ResponseWriter
	requests *Requests
	remote   string
}

// Hijack implements http.Hijacker.
func (u *upgrader) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	early, _ := buffered.Peek(buffered.Reader.Buffered())
	ctx, cancel := context.WithCancel(context.Background())
	s := &socket{
		Conn: conn, cancel: cancel, in: bufio.NewReader(io.MultiReader(bytes.NewReader(early), conn)),
		admit: func(message []byte) error { return u.requests.admit(ctx, u.remote, message, u.requests.socketWait) },
	}
	return s, bufio.NewReadWriter(bufio.NewReader(s), buffered.Writer), nil
}

// Unwrap implements the interface that http.ResponseController expects.
func (u *upgrader) Unwrap() http.ResponseWriter { return u.ResponseWriter }

type socket struct {
	net.Conn
	in     *bufio.Reader
	admit  func(message []byte) error
	cancel func() // ends a wait in admit

	writing sync.Mutex // locked while the peer has yet to take some bytes

	frames  []byte // of the message so far
	message []byte // their content
	ready   []byte // frames that the server may read
	err     error  // what it gets after them
}

// Read implements net.Conn.
func (s *socket) Read(p []byte) (int, error) {
	for len(s.ready) == 0 {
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
	s.cancel()
	return s.Conn.Close()
}

func (s *socket) readFrame() error {
	header, size, mask, err := readHeader(s.in)
	if err != nil {
		return err
	}
	// Frames may be empty, so their headers have a limit too.
	if size > uint64(maxRequest-len(s.message)) || len(s.frames)-len(s.message) > maxHeaders {
		return s.refuse(closeTooLarge)
	}
	payload, err := io.ReadAll(io.LimitReader(s.in, int64(size))) // a header alone allocates nothing
	if err != nil {
		return err
	}
	if len(payload) < int(size) {
		return io.ErrUnexpectedEOF
	}
	if header[0]&controlBit != 0 { // it may come between the frames of a message
		s.ready = append(header, payload...)
		return nil
	}
	s.frames = append(append(s.frames, header...), payload...)
	for i := range payload {
		payload[i] ^= mask[i%maskSize]
	}
	s.message = append(s.message, payload...)
	if header[0]&finalBit == 0 {
		return nil
	}
	if s.admit(s.message) != nil {
		return s.refuse(closeTryLater)
	}
	s.ready = s.frames
	s.frames = nil
	s.message = nil
	return nil
}

// refuse gives the server a close frame, whose code it sends back to the client. Writing one here could split a frame of the server's.
func (s *socket) refuse(code uint16) error {
	s.ready = binary.BigEndian.AppendUint16([]byte{finalBit | closeFrame, maskBit | 2, 0, 0, 0, 0}, code)
	return io.EOF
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
