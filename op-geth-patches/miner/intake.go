// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package miner

import (
	"container/list"
	"context"
	"errors"
	"runtime"
	"sync"
)

const (
	// maxWaiting bounds the memory of the requests that wait for their turn, in bytes.
	maxWaiting = 32 << 20
	// leastRequest is what a small request counts for.
	leastRequest = 8 << 10
)

// ErrIntakeFull begins with the words of a full pool, which wallets and libraries know.
var ErrIntakeFull = errors.New("txpool is full: too many transactions wait to be checked, send it again later")

// intake has new transactions take turns at the pool, on the processors that sessions leave. Go's scheduler knows no
// priorities. Without turns, thousands of requests are runnable or wait for the pool's lock, and a block waits behind all of them.
//
// On one processor nothing is admitted while a session works. Blocks then drain the pool, their fills get shorter, and
// the intake has the rest of the time. So it admits about as much as blocks can take.
type intake struct {
	mu        sync.Mutex
	building  int       // running calls of sessions
	admitting int       // turns that have begun
	line      list.List // of channels, each of which is closed when its turn begins
	waiting   uint64    // bytes of the requests in the line
}

// AdmitRequest waits until a user's transaction of some size may be added to the pool. Unless it fails, the caller has to
// call done after that.
func (miner *Miner) AdmitRequest(ctx context.Context, size uint64) (done func(), err error) {
	if miner == nil { // upstream's tests have backends without one
		return func() {}, nil
	}
	return miner.intake.enter(ctx, max(size, leastRequest), (*list.List).PushBack)
}

// AdmitGossip is AdmitRequest for a peer's transactions. They are never refused: a peer's next message is not read meanwhile.
func (miner *Miner) AdmitGossip() (done func()) {
	done, _ = miner.intake.enter(context.Background(), 0, (*list.List).PushBack)
	return done
}

// AdmitConnection waits until a new connection to a public port may be served. Reading a request costs about as much as
// admitting its transaction, and senders who wait open ever more connections. Those wait in the kernel instead, at no cost.
// A connection goes to the head of the line, as it may bring no transaction.
func (miner *Miner) AdmitConnection() {
	runtime.Gosched() // to the connections before it
	done, _ := miner.intake.enter(context.Background(), 0, (*list.List).PushFront)
	done()
}

func (in *intake) enter(ctx context.Context, size uint64, join func(*list.List, any) *list.Element) (leave func(), err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.waiting+size > maxWaiting {
		return nil, ErrIntakeFull
	}
	turn := make(chan struct{})
	place := join(&in.line, turn)
	in.waiting += size
	in.advance()

	in.mu.Unlock()
	select {
	case <-turn:
	case <-ctx.Done():
	}
	in.mu.Lock()

	in.waiting -= size
	select {
	case <-turn:
		return func() { in.count(&in.admitting, -1) }, nil
	default:
		in.line.Remove(place)
		return nil, ctx.Err()
	}
}

// yield notes that a session works, until resume is called. It does not wait.
func (in *intake) yield() (resume func()) {
	in.count(&in.building, 1)
	return func() { in.count(&in.building, -1) }
}

func (in *intake) count(counter *int, change int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	*counter += change
	in.advance()
}

// advance begins the turns for which there are processors. It needs the lock.
func (in *intake) advance() {
	processors := runtime.GOMAXPROCS(0)
	if in.building > 0 {
		processors /= 2
	}
	for in.admitting < processors && in.line.Len() > 0 {
		in.admitting++
		close(in.line.Remove(in.line.Front()).(chan struct{}))
	}
}
