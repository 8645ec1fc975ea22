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
	"time"
)

const (
	// maxWaiting bounds the memory of the requests that wait for their turn, in bytes.
	maxWaiting = 32 << 20
	// leastRequest is what a small request counts for.
	leastRequest = 8 << 10
	// patience is how long a request waits. Libraries give up after 10 s, and come back on a new connection.
	patience = 5 * time.Second

	// For lateFor after a late session, turns get one part in lateParts of the time. Each makes more work than it takes: for the
	// server before it, and for the pool after it and at every block.
	lateFor, lateParts = 2 * time.Second, 10
	// mostRest bounds the rest that turns can owe, or have in advance. So a light load never waits.
	mostRest = 500 * time.Millisecond
)

// ErrIntakeFull begins with the words of a full pool, which wallets and libraries know.
var ErrIntakeFull = errors.New("txpool is full: too many transactions wait to be checked, send it again later")

// intake has new transactions take turns at the pool, on the processors that sessions leave. Go's scheduler knows no
// priorities. Without turns, thousands of requests are runnable or wait for the pool's lock, and a block waits behind all of them.
//
// On one processor nothing is admitted while a session works. But op-node and other chains' clients may need that processor too,
// and only late blocks tell of them. Turns then rest for most of the time.
type intake struct {
	mu        sync.Mutex
	building  int       // running calls of sessions
	admitting int       // turns that have begun
	line      list.List // of channels, each of which is closed when its turn begins
	waiting   uint64    // bytes of the requests in the line

	lateAt   time.Time   // when a session was last opened late
	restedAt time.Time   // no turn begins before it
	rested   *time.Timer // advances the line then; nil: none is set
}

// AdmitRequest waits until a user's transaction of some size may be added to the pool. Unless it fails, the caller has to
// call done after that.
func (miner *Miner) AdmitRequest(ctx context.Context, size uint64) (done func(), err error) {
	if miner == nil { // upstream's tests have backends without one
		return func() {}, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, patience, ErrIntakeFull)
	defer cancel()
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
		began := time.Now()
		return func() { in.leave(began) }, nil
	default:
		in.line.Remove(place)
		return nil, context.Cause(ctx)
	}
}

func (in *intake) leave(began time.Time) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.admitting--
	if now := time.Now(); now.Sub(in.lateAt) < lateFor {
		owed := max(in.restedAt.Sub(now), -mostRest)
		owed += now.Sub(began) * lateParts / time.Duration(runtime.GOMAXPROCS(0))
		in.restedAt = now.Add(min(owed, mostRest))
	}
	in.advance()
}

// opened notes a session for a block of some timestamp, which is when it should be sealed.
func (in *intake) opened(timestamp uint64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if now := time.Now(); uint64(now.Unix()) >= timestamp {
		in.lateAt = now
	}
}

// yield notes that a session works, until resume is called. It does not wait.
func (in *intake) yield() (resume func()) {
	in.countBuilding(1)
	return func() { in.countBuilding(-1) }
}

func (in *intake) countBuilding(change int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.building += change
	in.advance()
}

// advance begins the turns for which there are processors. It needs the lock.
func (in *intake) advance() {
	if rest := time.Until(in.restedAt); rest > 0 {
		in.advanceAfter(rest)
		return
	}
	processors := runtime.GOMAXPROCS(0)
	if in.building > 0 {
		processors /= 2
	}
	for in.admitting < processors && in.line.Len() > 0 {
		in.admitting++
		close(in.line.Remove(in.line.Front()).(chan struct{}))
	}
}

func (in *intake) advanceAfter(rest time.Duration) {
	if in.rested != nil {
		return
	}
	// A longer pause lets more turns share the pool's upkeep.
	in.rested = time.AfterFunc(rest+mostRest/lateParts, func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.rested = nil
		in.advance()
	})
}
