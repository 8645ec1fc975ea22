package stock

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// shareTime bounds a shared request. Its users then ask on their own, so that the slow one among them keeps nobody waiting.
const shareTime = 250 * time.Millisecond

// shared lets users share a request R to the client. All who come while one is under way get the next. So a single user waits for
// nobody, and no answer is older than its user's question.
type shared[R any] struct {
	ask func(context.Context, *R) error

	mu     sync.Mutex
	next   *round[R]
	asking bool
}

type round[R any] struct {
	request R
	err     error
	done    chan struct{}
}

// do has add put a user's question into a request, and returns the request once it is answered. If the shared one fails, the user
// makes its own. So an error is never another's.
func (s *shared[R]) do(ctx context.Context, add func(*R)) (*R, error) {
	r := s.join(add)
	select {
	case <-r.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if r.err == nil {
		return &r.request, nil
	}
	own := new(R)
	add(own)
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	return own, s.ask(ctx, own)
}

func (s *shared[R]) join(add func(*R)) *round[R] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = &round[R]{done: make(chan struct{})}
	}
	add(&s.next.request)
	if !s.asking {
		s.asking = true
		go s.serve()
	}
	return s.next
}

// serve ends when nobody waits.
func (s *shared[R]) serve() {
	for r := s.take(); r != nil; r = s.take() {
		ctx, cancel := context.WithTimeout(context.Background(), shareTime)
		r.err = s.ask(ctx, &r.request)
		cancel()
		close(r.done)
	}
}

func (s *shared[R]) take() *round[R] {
	runtime.Gosched() // users who are ready to run may still join
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.next
	s.next, s.asking = nil, r != nil
	return r
}
