// Package faultnet is a network between operators that can be cut: every connection goes
// through a proxy on this machine.
package faultnet

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// Network carries the operators' agreement: every connection from one to another goes
// through it, so that an operator can be cut off. What is on the way then arrives when
// it is connected again, as with packets that are sent again.
type Network struct {
	ctx    context.Context
	cancel context.CancelFunc
	all    sync.WaitGroup

	mu      sync.Mutex
	cut     map[int]bool
	delays  map[int]time.Duration
	moved   map[int]string // addresses
	changed chan struct{}  // closed and made anew when cut changes
	err     error
}

// New makes a network without cuts. Close ends it.
func New() *Network {
	ctx, cancel := context.WithCancel(context.Background())
	return &Network{ctx: ctx, cancel: cancel, cut: map[int]bool{}, delays: map[int]time.Duration{}, moved: map[int]string{}, changed: make(chan struct{})}
}

// Link is for devnet.Config.ConsensusDial. Without a free port it returns the address itself,
// and Err returns the reason.
func (n *Network) Link(from, to int, addr string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		n.err = errors.Join(n.err, err)
		return addr
	}
	n.all.Go(func() {
		defer n.hold(l)()
		for {
			c, err := l.Accept()
			if err != nil {
				return // closed
			}
			n.all.Go(func() { n.carry(c, from, to, addr) })
		}
	})
	return l.Addr().String()
}

// Err is the reason why a link could not be made.
func (n *Network) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.err
}

// Set cuts an operator off, or connects it again.
func (n *Network) Set(operator int, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[operator] = cut
	close(n.changed)
	n.changed = make(chan struct{})
}

// Delay holds back all that is sent to an operator for some time. 0 ends that.
func (n *Network) Delay(operator int, by time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delays[operator] = by
}

// Move is the loss of an operator's machine: its connections carry nothing any more, not even their end. New ones go to another address.
func (n *Network) Move(operator int, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.moved[operator] = addr
}

// places are the addresses to which two operators have moved.
func (n *Network) places(from, to int) [2]string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return [2]string{n.moved[from], n.moved[to]}
}

// due is when something that is sent to an operator now arrives.
func (n *Network) due(operator int) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Now().Add(n.delays[operator])
}

// pass waits until two operators are connected; false: the network was closed.
func (n *Network) pass(from, to int) bool {
	for {
		n.mu.Lock()
		ok, changed := !n.cut[from] && !n.cut[to], n.changed
		n.mu.Unlock()
		if n.ctx.Err() != nil {
			return false
		}
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-n.ctx.Done():
		}
	}
}

// hold closes something when the network is closed, or at release.
func (n *Network) hold(c io.Closer) (release func()) {
	stop := context.AfterFunc(n.ctx, func() { _ = c.Close() })
	return func() { stop(); _ = c.Close() }
}

func (n *Network) carry(near net.Conn, from, to int, addr string) {
	defer n.hold(near)()
	if !n.pass(from, to) {
		return
	}
	places := n.places(from, to)
	lost := func() bool { return n.places(from, to) != places }
	far, err := (&net.Dialer{}).DialContext(n.ctx, "tcp", cmp.Or(places[1], addr))
	if err != nil {
		return
	}
	defer n.hold(far)()
	var back sync.WaitGroup
	back.Go(func() { n.copy(near, far, to, from, lost) })
	n.copy(far, near, from, to, lost)
	back.Wait()
}

// packet is what one read has returned.
type packet struct {
	data []byte
	due  time.Time
}

// inFlight is how many packets may be on their way. Reading goes on meanwhile, so delays do not add up.
const inFlight = 64

// copy ends both connections when one of them ends, unless a machine is lost.
func (n *Network) copy(dst, src net.Conn, from, to int, lost func() bool) {
	packets := make(chan packet, inFlight)
	n.all.Go(func() {
		defer close(packets)
		buf := make([]byte, 64<<10)
		for {
			k, err := src.Read(buf)
			if k > 0 {
				packets <- packet{slices.Clone(buf[:k]), n.due(to)}
			}
			if err != nil {
				return
			}
		}
	})
	for p := range packets {
		if !lost() && !n.deliver(dst, p, from, to) {
			_ = src.Close() // which ends the reader
		}
	}
	_ = src.Close()
	if !lost() {
		_ = dst.Close()
	}
}

func (n *Network) deliver(dst net.Conn, p packet, from, to int) bool {
	if wait := time.Until(p.due); wait > 0 {
		generator.Sleep(n.ctx, wait)
	}
	if !n.pass(from, to) {
		return false
	}
	_, err := dst.Write(p.data)
	return err == nil
}

// Close ends all connections and waits for their goroutines.
func (n *Network) Close() {
	n.cancel()
	n.all.Wait()
}
