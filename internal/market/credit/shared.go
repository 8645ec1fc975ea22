package credit

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"
)

// Shared is an Allowance for work that runs side by side, and that can wait. Its users take turns: one that has had little
// lately may overdraw it, and those that have had much wait until that is repaid.
type Shared struct {
	now func() time.Time

	mu        sync.Mutex
	allowance Allowance
	users     lru.BasicLRU[string, *user]
	settled   chan struct{} // closed when work ends, then made anew
}

type user struct {
	running  int
	reserved uint64
	used     float64 // gas, which fades
	at       time.Time
}

// NewShared makes a full allowance.
func NewShared(now func() time.Time) *Shared {
	return &Shared{now: now, users: lru.NewBasicLRU[string, *user](sharedUsers), settled: make(chan struct{})}
}

const (
	// gasPerSecond prices time. Work costs the lower of its gas and its time, so a fast machine does more of it.
	gasPerSecond = 40_000_000
	sharedPoll   = 20 * time.Millisecond
	sharedUsers  = 4096
	// maxRunning bounds by how much one user can exceed what it has declared, and overdraft covers that, in allowances.
	maxRunning, overdraft = 2, 3
	fades                 = 20 * time.Second
)

// Reserve waits until the allowance has room for some uncovered gas of a user. Whoever needs less gets it first. settle takes the
// uncovered gas that the work has used, and its duration. Error: that of ctx.
func (s *Shared) Reserve(ctx context.Context, who string, gas uint64) (settle func(used uint64, took time.Duration), _ error) {
	gas = min(gas, maxAllowance/2) // gas limits are generous
	u, settled := s.take(who, gas)
	for ; u == nil; u, settled = s.take(who, gas) {
		select {
		case <-time.After(sharedPoll):
		case <-settled:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return func(used uint64, took time.Duration) {
		s.mu.Lock()
		defer s.mu.Unlock()
		used = min(used, uint64(max(took, 0).Seconds()*gasPerSecond))
		s.allowance.Spend(used)
		s.allowance.used -= min(s.allowance.used, gas)
		u.running, u.reserved, u.used = u.running-1, u.reserved-gas, u.used+float64(used)
		close(s.settled)
		s.settled = make(chan struct{})
	}, nil
}

// take returns no user if the work has to wait.
func (s *Shared) take(who string, gas uint64) (*user, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.allowance.Refill(now, time.Minute)
	u, known := s.users.Get(who)
	if !known {
		u = new(user)
		s.users.Add(who, u)
	}
	u.used, u.at = u.used*math.Exp(-max(now.Sub(u.at), 0).Seconds()/fades.Seconds()), now
	had := min(uint64(u.used)+u.reserved+gas, maxAllowance)
	if gas > 0 && (u.running >= maxRunning || s.allowance.used+gas > maxAllowance+overdraft*(maxAllowance-had)) {
		return nil, s.settled
	}
	s.allowance.Spend(gas)
	u.running, u.reserved = u.running+1, u.reserved+gas
	return u, nil
}
