package credit

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// ErrCrowded says that all who wait in a full Queue have a better rank.
var ErrCrowded = errors.New("too many are waiting")

// Queue lets some callers work at a time. Of those who wait, the one with the least uncovered gas is next.
type Queue struct {
	room int // for waiters

	mu      sync.Mutex
	free    int
	waiting []*waiter // by rank, then by arrival
}

type waiter struct {
	uncovered uint64
	turn      chan error
}

// NewQueue makes a queue with so many places to work, and so many to wait.
func NewQueue(working, waiting int) *Queue { return &Queue{free: working, room: waiting} }

// Enter waits for a place, which Leave gives back. Errors: ErrCrowded, that of ctx.
func (q *Queue) Enter(ctx context.Context, uncovered uint64) error {
	w := &waiter{uncovered, make(chan error, 1)}
	q.add(w)
	select {
	case err := <-w.turn:
		return err
	case <-ctx.Done():
	}
	if !q.remove(w) {
		return <-w.turn
	}
	return ctx.Err()
}

// Leave passes a place on.
func (q *Queue) Leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.free++
		return
	}
	q.waiting[0].turn <- nil
	q.waiting = slices.Delete(q.waiting, 0, 1)
}

func (q *Queue) add(w *waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.free > 0 {
		q.free--
		w.turn <- nil
		return
	}
	at := slices.IndexFunc(q.waiting, func(other *waiter) bool { return other.uncovered > w.uncovered })
	if at < 0 {
		at = len(q.waiting)
	}
	q.waiting = slices.Insert(q.waiting, at, w)
	if len(q.waiting) > q.room {
		q.waiting[q.room].turn <- ErrCrowded
		q.waiting = q.waiting[:q.room]
	}
}

// remove is false if the waiter has had its answer.
func (q *Queue) remove(w *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.Index(q.waiting, w)
	if at >= 0 {
		q.waiting = slices.Delete(q.waiting, at, at+1)
	}
	return at >= 0
}
