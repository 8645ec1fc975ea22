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

// Package largeanswer has strangers' large answers encoded in turns. Until then an answer is small beside its JSON, of which the
// server makes several copies.
package largeanswer

import (
	"context"
	"runtime"
	"sync"
)

// large is the size in JSON from which an answer needs a turn.
const large = 1 << 20

var (
	turns = sync.OnceValue(func() chan struct{} { return make(chan struct{}, max(runtime.GOMAXPROCS(0)/2, 1)) })
	// calls are those of strangers, by the Done of their contexts. The calls of a batch share that, and run one after the other.
	calls sync.Map
)

type call struct {
	mu             sync.Mutex
	hasTurn, ended bool
}

// Track marks the call of ctx as a stranger's, until its answer is encoded.
func Track(ctx context.Context) (encoded func()) {
	c := new(call)
	calls.Store(ctx.Done(), c)
	return func() {
		calls.CompareAndDelete(ctx.Done(), c)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ended = true
		if c.hasTurn {
			<-turns()
		}
	}
}

// Await precedes the return of an answer with about so many bytes of JSON. It fails only if the request has ended. op-node's own
// calls are not tracked, and never wait.
func Await(ctx context.Context, size int) error {
	if size < large {
		return nil
	}
	tracked, ok := calls.Load(ctx.Done())
	if !ok {
		return nil
	}
	c := tracked.(*call)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasTurn || c.ended {
		return nil
	}
	select {
	case turns() <- struct{}{}:
		c.hasTurn = true
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
