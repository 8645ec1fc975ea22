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

package filters

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
)

// The chain waits for the event loop when it writes a block, and so does the pool. That loop waits for each subscription, which
// waits for its subscriber. A backlog between the two keeps a slow subscriber from stopping the chain.

const (
	// maxLag is how far a subscriber may fall behind.
	maxLag = 30 * time.Second
	// maxBacklogs bounds the items in all backlogs, of which each takes a pointer: subscriptions share the items themselves.
	maxBacklogs = 4 << 20
	// eventItems is what an event counts as, besides its items.
	eventItems = 8
)

// backlogs counts the items that wait, and the subscriptions that have any.
var backlogs struct{ items, behind atomic.Int64 }

type waitingEvent[T any] struct {
	event T
	items int64
	since time.Time
}

// backlog has the events that one subscriber has yet to get.
type backlog[T any] struct {
	events []waitingEvent[T]
	items  int64
}

func (b *backlog[T]) push(e waitingEvent[T]) {
	if len(b.events) == 0 {
		backlogs.behind.Add(1)
	}
	b.events = append(b.events, e)
	b.items += e.items
	backlogs.items.Add(e.items)
}

func (b *backlog[T]) pop() {
	b.items -= b.events[0].items
	backlogs.items.Add(-b.events[0].items)
	b.events[0] = waitingEvent[T]{}
	b.events = b.events[1:]
	if len(b.events) == 0 {
		backlogs.behind.Add(-1)
	}
}

func (b *backlog[T]) clear() {
	for len(b.events) > 0 {
		b.pop()
	}
}

// tooLong needs an event in the backlog.
func (b *backlog[T]) tooLong(now time.Time) bool {
	all := backlogs.items.Load()
	aboveAverage := b.items*backlogs.behind.Load() >= all
	return now.Sub(b.events[0].since) > maxLag || all > maxBacklogs && aboveAverage
}

// buffered takes a subscription's events at once, and passes them on as the subscriber of ctx takes them. One that falls too far
// behind loses its connection: the protocol has no other way to tell it of a gap.
func buffered[T any](ctx context.Context, sub *Subscription, events <-chan T, items func(T) int) <-chan T {
	out := make(chan T)
	go func() {
		var waiting backlog[T]
		defer waiting.clear()
		for lost := false; ; {
			var (
				subscriber chan<- T
				next       T
			)
			if len(waiting.events) > 0 {
				subscriber, next = out, waiting.events[0].event
			}
			select {
			case <-sub.Err():
				return
			case subscriber <- next:
				waiting.pop()
			case event := <-events:
				if lost {
					continue
				}
				now := time.Now()
				waiting.push(waitingEvent[T]{event, int64(eventItems + items(event)), now})
				if lost = waiting.tooLong(now); lost {
					waiting.clear()
					hangUp(ctx)
				}
			}
		}
	}()
	return out
}

func hangUp(ctx context.Context) {
	if connection, ok := rpc.ClientFromContext(ctx); ok {
		go connection.Close() // it waits for the connection's calls
	}
}

func lengthOf[T any](list []T) int { return len(list) }

func one[T any](T) int { return 1 }
