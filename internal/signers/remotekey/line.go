package remotekey

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

// retryEvery is the least time between two attempts in the background.
const retryEvery = 200 * time.Millisecond

// line is a circuit breaker. A signer that hangs holds its callers up once. After that they fail at once, and their requests go
// out in the background until one succeeds. A health check would not do: it passes while the KMS behind a signer hangs.
type line struct {
	name    string
	timeout time.Duration

	mu       sync.Mutex
	failure  error // of the last attempt
	slow     bool  // that took long to fail
	ended    time.Time
	again    func(context.Context) error // the newest request that has failed
	retrying bool
}

func call[T any](l *line, request func(context.Context) (T, error)) (result T, err error) {
	again := func(ctx context.Context) error {
		_, err := request(ctx)
		return err
	}
	l.mu.Lock()
	if l.slow {
		defer l.mu.Unlock()
		l.again = again
		l.retry()
		return result, l.failure
	}
	l.mu.Unlock()
	err = l.attempt(func(ctx context.Context) (err error) {
		result, err = request(ctx)
		return err
	}, again)
	return result, err
}

func (l *line) attempt(request, again func(context.Context) error) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), l.timeout)
	defer cancel()
	err := request(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failure, l.slow, l.again, l.ended = nil, false, again, time.Now()
	if err != nil {
		l.failure = fmt.Errorf("%w: %s: %w", keys.ErrAway, l.name, err)
		l.slow = l.ended.Sub(began) > l.timeout/20
	}
	return l.failure
}

// retry needs mu.
func (l *line) retry() {
	if l.failure == nil || l.retrying || time.Since(l.ended) < retryEvery {
		return
	}
	l.retrying = true
	again := l.again
	go func() {
		_ = l.attempt(again, again)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.retrying = false
	}()
}

// Ready returns the last attempt's error.
func (l *line) Ready() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retry()
	return l.failure
}
