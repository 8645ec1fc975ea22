package credit

import (
	"context"
	"sync"
	"time"
)

// Shared is an Allowance for work that runs side by side, and that can wait.
type Shared struct {
	now func() time.Time

	mu        sync.Mutex
	allowance Allowance
}

// NewShared makes a full allowance.
func NewShared(now func() time.Time) *Shared { return &Shared{now: now} }

const (
	// gasPerSecond prices time. Work costs the lower of its gas and its time, so a fast machine does more of it.
	gasPerSecond = 40_000_000
	sharedPoll   = 20 * time.Millisecond
)

// Reserve waits until the allowance has room for some uncovered gas. Whoever needs less gets it first. settle takes the
// uncovered gas that the work has used, and its duration. Error: that of ctx.
func (s *Shared) Reserve(ctx context.Context, gas uint64) (settle func(used uint64, took time.Duration), _ error) {
	gas = min(gas, maxAllowance/2) // gas limits are generous
	for !s.take(gas) {
		select {
		case <-time.After(sharedPoll):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return func(used uint64, took time.Duration) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.allowance.Spend(min(used, uint64(max(took, 0).Seconds()*gasPerSecond)))
		s.allowance.used -= min(s.allowance.used, gas)
	}, nil
}

func (s *Shared) take(gas uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.allowance.Refill(s.now(), time.Minute)
	ok := s.allowance.Admits(gas)
	if ok {
		s.allowance.Spend(gas)
	}
	return ok
}
