package throttle

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// ownerEvery is how often L1 is asked for a chain's gossip key, while followers send.
	ownerEvery = time.Minute
	// traceEvery is how often L1 is asked for the key before, while a follower signs with an unknown one.
	traceEvery = Lasts / 3
	// formerFor is how long a replaced key counts. Followers sign with it for another quarter of an hour.
	formerFor = 20 * time.Minute
)

// Receiver is an operator's side.
type Receiver struct {
	Set    common.Hash
	Chains []sequence.ChainID
	// Owner reads the address of a chain's gossip key from L1.
	Owner func(ctx context.Context, chain sequence.ChainID) (common.Address, error)
	// Former reads the address before that one, and when it was replaced. Both may be zero if that was before since.
	Former func(ctx context.Context, chain sequence.ChainID, since time.Time) (common.Address, time.Time, error)
	// Apply has a chain's engine keep to limits for the time Lasts.
	Apply func(ctx context.Context, chain sequence.ChainID, l Limits) error
	Clock clock.Clock
	Log   log.Logger

	once   sync.Once
	chains map[sequence.ChainID]*inbox
}

// word is what a follower has said.
type word struct {
	node         string
	signer       common.Address
	limits       Limits
	since, heard time.Time
}

// inbox has the newest word of each follower, so that one who floods displaces no other.
type inbox struct {
	filled chan struct{}
	mu     sync.Mutex
	words  map[string]word

	// Only the chain's goroutine uses these.
	owner, former  common.Address
	read, replaced time.Time
	traced         time.Time // when L1 was last asked for former
	inForce        word
}

func (r *Receiver) inbox(chain sequence.ChainID) *inbox {
	r.once.Do(func() {
		r.chains = map[sequence.ChainID]*inbox{}
		for _, id := range r.Chains {
			r.chains[id] = &inbox{filled: make(chan struct{}, 1), words: map[string]word{}}
		}
	})
	return r.chains[chain]
}

// Take receives the message of a follower, and does not wait. Errors: ErrMalformed.
func (r *Receiver) Take(node string, data []byte) error {
	b, signer, err := open(r.Set, node, data)
	in := r.inbox(b.Chain)
	if err != nil || in == nil {
		return err
	}
	now := r.Clock.Now()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.words[node] = word{node, signer, b.Limits, now.Add(-time.Duration(b.Age) * time.Millisecond), now}
	select {
	case in.filled <- struct{}{}:
	default:
	}
	return nil
}

// Run applies what followers say until ctx ends. An engine that hangs holds up only its chain.
func (r *Receiver) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, chain := range r.Chains {
		all.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case <-r.inbox(chain).filled:
				}
				if err := r.settle(ctx, chain); err != nil && ctx.Err() == nil {
					r.Log.Warn("A follower's throttling has no effect", "chain", chain, "err", err)
				}
				_ = r.Clock.SleepCtx(ctx, repeatEvery/4) // bounds the calls, however much followers send
			}
		})
	}
}

// settle empties a chain's inbox. Of an owner's followers, that one counts which has heard from the batcher last.
func (r *Receiver) settle(ctx context.Context, chain sequence.ChainID) (refused error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	in := r.inbox(chain)
	in.mu.Lock()
	words := in.words
	in.words = map[string]word{}
	in.mu.Unlock()
	if err := r.readOwner(ctx, chain, in); err != nil {
		return fmt.Errorf("L1 does not say whose chain it is: %w", err)
	}
	before := in.inForce
	for _, w := range words {
		last := in.inForce
		if !r.counts(ctx, chain, in, w.signer) {
			refused = fmt.Errorf("follower %s signs with %s, and the unsafeBlockSigner on L1 is %s", w.node, w.signer, in.owner)
		} else if w.node == last.node || w.since.After(last.since) || w.heard.Sub(last.heard) > silence {
			in.inForce = w
		}
	}
	if in.inForce == before {
		return refused
	}
	if err := r.Apply(ctx, chain, in.inForce.limits); err != nil {
		return err
	}
	if in.inForce.heard.Sub(before.heard) > Lasts {
		r.Log.Info("A follower passes on its batcher's limits", "chain", chain, "follower", in.inForce.node, "tx", in.inForce.limits.Tx, "block", in.inForce.limits.Block)
	}
	return refused
}

// counts says whether a key is the chain's, or was a short while ago. L1 knows of a change that this process has not seen.
func (r *Receiver) counts(ctx context.Context, chain sequence.ChainID, in *inbox, signer common.Address) bool {
	now := r.Clock.Now()
	known := func() bool { return signer == in.owner || signer == in.former && now.Sub(in.replaced) <= formerFor }
	if known() || now.Sub(in.traced) < traceEvery {
		return known()
	}
	in.traced = now
	ctx, cancel := context.WithTimeout(ctx, callTimeout/3)
	defer cancel()
	if former, at, err := r.Former(ctx, chain, now.Add(-formerFor)); err != nil {
		r.Log.Warn("L1 does not say which gossip key a chain had before", "chain", chain, "err", err)
	} else if !at.IsZero() {
		in.former, in.replaced = former, at
	}
	return known()
}

// readOwner keeps L1's last answer while there is no new one: an outage of L1 is when batchers throttle.
func (r *Receiver) readOwner(ctx context.Context, chain sequence.ChainID, in *inbox) error {
	now := r.Clock.Now()
	if now.Sub(in.read) < ownerEvery {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
	defer cancel()
	owner, err := r.Owner(ctx, chain)
	if err != nil && in.read.IsZero() {
		return err
	}
	if err == nil && owner != in.owner {
		in.former = in.owner
		in.owner = owner
		in.replaced = in.read // at the earliest
	}
	in.read = now
	return nil
}
