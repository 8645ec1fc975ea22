package gateway

import (
	"context"
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

// A batch has one HTTP status, and ethers repeats all of it after 429. That is right while a trouble is short. But a page's other
// reads must not wait for a chain that is down.

const (
	// shortTrouble is for how long a trouble has its batches repeated.
	shortTrouble = 10 * time.Second
	// forgetTrouble is the pause after which a failure begins a new trouble.
	forgetTrouble = 30 * time.Second
	maxTroubles   = 1 << 14
)

// chainCause is a called chain. A query needs either its engine or its client.
type chainCause struct {
	chain    uint64
	atClient bool
}

// callCause is one call of one address, which fails for any reason.
type callCause struct {
	from   netip.Prefix
	method string
	params uint64 // their hash
}

var paramsSeed = maphash.MakeSeed()

func causeOf(ctx context.Context, call gethrpc.RecordedMsg) callCause {
	from, _ := stream.Source(gethrpc.PeerInfoFromContext(ctx).RemoteAddr)
	return callCause{from, call.MsgMethod(), maphash.Bytes(paramsSeed, call.MsgParams())}
}

// troubles knows since when each cause has failed without a success in between.
type troubles struct {
	clock clock.Clock

	mu sync.Mutex
	of lru.BasicLRU[any, failures]
}

type failures struct{ first, last time.Time }

func newTroubles(c clock.Clock) *troubles {
	return &troubles{clock: c, of: lru.NewBasicLRU[any, failures](maxTroubles)}
}

// note counts a failure, and returns when its trouble began.
func (t *troubles) note(cause any) time.Time {
	now := t.clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	f, known := t.of.Get(cause)
	if !known || now.Sub(f.last) > forgetTrouble {
		f.first = now
	}
	f.last = now
	t.of.Add(cause, f)
	return f.first
}

func (t *troubles) end(cause any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of.Remove(cause)
}

func (t *troubles) lasts(since time.Time) bool {
	return !since.IsZero() && t.clock.Since(since) >= shortTrouble
}
