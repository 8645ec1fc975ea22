package throttle

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Sender is a follower's side, for one chain.
type Sender struct {
	Set   common.Hash
	Node  string // the follower's ID
	Chain sequence.ChainID
	Key   Signer
	Send  func(message []byte)
	Clock clock.Clock
	Log   log.Logger
	// Apply tells the follower's own engine, from which it suggests tips. Optional.
	Apply func(ctx context.Context, l Limits)

	mu     sync.Mutex
	limits Limits
	since  time.Time // zero: the batcher has said nothing
}

// Limit takes the batcher's word.
func (s *Sender) Limit(l Limits) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limits = l
	s.since = s.Clock.Now()
}

// Run repeats the batcher's last word until ctx ends. As at a single sequencer, that holds while the batcher is down.
func (s *Sender) Run(ctx context.Context) {
	for s.Clock.SleepCtx(ctx, repeatEvery) == nil {
		if err := s.repeat(ctx); err != nil && ctx.Err() == nil {
			s.Log.Warn("The batcher's throttling is not passed on, as the gossip key does not sign", "chain", s.Chain, "err", err)
		}
	}
}

func (s *Sender) repeat(ctx context.Context) error {
	s.mu.Lock()
	limits, since := s.limits, s.since
	s.mu.Unlock()
	if since.IsZero() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	b := body{s.Chain, limits, uint32(min(s.Clock.Since(since).Milliseconds(), math.MaxUint32))}
	data, err := b.sign(ctx, s.Set, s.Node, s.Key)
	if err == nil {
		s.Send(data)
	}
	if s.Apply != nil {
		s.Apply(ctx, limits)
	}
	return err
}
