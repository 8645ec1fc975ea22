package gateway

import (
	"context"
	"errors"
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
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

const (
	// allowanceTime is how long a batch may wait for its address's rate limit, in all. viem gives up on a request after 10 s.
	allowanceTime = 5 * time.Second
	// placeTime is how long one call may wait while it keeps others from a place. At the default rate, that pays for a simulation.
	placeTime     = 250 * time.Millisecond
	allowancePoll = 50 * time.Millisecond
)

// patient has the calls of a batch wait for the rate limit. Each repetition of a batch would pay for its first calls again, and
// fail at the same place.
type patient struct {
	Sequencer
	clock clock.Clock
}

func (p patient) Admit(ctx context.Context, cost int) error {
	return p.persist(ctx, func() error { return p.Sequencer.Admit(ctx, cost) })
}

func (p patient) Query(ctx context.Context, q synccall.Query) (a *synccall.Answer, err error) {
	err = p.persist(ctx, func() (err error) {
		a, err = p.Sequencer.Query(ctx, q)
		return err
	})
	return a, err
}

func (p patient) Trace(ctx context.Context, hash common.Hash) (e *client.Execution, err error) {
	err = p.persist(ctx, func() (err error) {
		e, err = p.Sequencer.Trace(ctx, hash)
		return err
	})
	return e, err
}

func (p patient) persist(ctx context.Context, try func() error) error {
	x := exchangeOf(ctx)
	for waited := time.Duration(0); ; waited += allowancePoll {
		err := try()
		if !overRate(err) || x.carriage() != inBatch {
			return err
		}
		longEnough := x.waited >= allowanceTime || x.places.Load() > 0 && waited >= placeTime
		if longEnough || p.clock.SleepCtx(ctx, allowancePoll) != nil {
			return err
		}
		x.waited += allowancePoll
	}
}

// overRate says that this node's rate limit has refused a call, and not a client's.
func overRate(err error) bool {
	detailed, ok := errors.AsType[gethrpc.DataError](err)
	if !ok {
		return false
	}
	data, ours := detailed.ErrorData().(*client.ErrorData)
	return ours && data != nil && data.Kind == kindRate
}
