package door

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

const (
	// burstTime is the time whose calls an address may make at once.
	burstTime = 4 * time.Second
	// quotaPatience is how long a request waits for its quota. A refusal takes as long, or callers who repeat at once would fill
	// the machine with refusals.
	quotaPatience = time.Second
	// sources is how many addresses are remembered: those with the newest requests.
	sources = 4096
)

// quota limits the calls of each address. A batch may overdraw it, so that one of any size gets a whole answer.
type quota struct {
	rate float64

	mu sync.Mutex
	// usedUntil is the time up to which an address has made its calls.
	usedUntil lru.BasicLRU[netip.Prefix, time.Time]
}

func newQuota(rate float64) *quota {
	return &quota{rate: rate, usedUntil: lru.NewBasicLRU[netip.Prefix, time.Time](sources)}
}

// take says how long some calls have to wait. It is false, and has taken nothing, if that is longer than quotaPatience.
func (q *quota) take(now time.Time, from netip.Prefix, calls int) (wait time.Duration, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	until, _ := q.usedUntil.Get(from)
	if full := now.Add(-burstTime); until.Before(full) {
		until = full
	}
	wait = until.Sub(now)
	if wait > quotaPatience {
		return quotaPatience, false
	}
	seconds := min(float64(calls)/q.rate, 1e9) // a Duration would overflow
	q.usedUntil.Add(from, until.Add(time.Duration(seconds*float64(time.Second))))
	return wait, true
}

// count returns when an address may make so many calls, or with a refusal.
func (d *Door) count(ctx context.Context, remote string, calls int) error {
	from, limited := stream.Source(remote)
	if !limited || d.cfg.Rate <= 0 {
		return nil
	}
	wait, ok := d.quota.take(d.cfg.Clock.Now(), from, calls)
	if wait > 0 {
		defer overload.Pause(ctx)()
		_ = d.cfg.Clock.SleepCtx(ctx, wait) // who has left reads no answer
	}
	if !ok {
		return overload.Refusal(fmt.Sprintf("too many requests of %s: it may make %v calls a second: slow down", from, d.cfg.Rate))
	}
	return nil
}

// awaitQuota returns when an address may make calls again, or ctx ends.
func (d *Door) awaitQuota(ctx context.Context, remote string) {
	for ctx.Err() == nil {
		if d.count(ctx, remote, 0) == nil {
			return
		}
	}
}
