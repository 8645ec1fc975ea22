package dryrun

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// opening is a session at the start of a chain's next block, for calls that leave no trace. They run one at a time, as engines
// have few sessions, and share it while any of them waits.
type opening struct {
	turn  chan struct{} // has one place, and guards the rest
	users atomic.Int64

	of      Block
	session engine.Session
}

// atOpening runs f in a chain's opening. ctx bounds only the wait for it: a call that is given up would leave its session open.
func (r *Runner) atOpening(ctx context.Context, chain sequence.ChainID, f func(context.Context, engine.Session) error) (err error) {
	r.mu.Lock()
	o := r.latest.openings[chain]
	r.mu.Unlock()
	if o == nil {
		return ErrNoSlot
	}
	o.users.Add(1)
	defer o.leave()
	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	r.mu.Lock()
	s := r.latest.of[chain]
	r.mu.Unlock()
	if _, err := s.parents(chain); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), quoteTime)
	defer cancel()
	if o.session == nil || o.of != s.Blocks[chain] {
		o.discard()
		o.of = s.Blocks[chain]
		o.session, err = o.of.open(ctx, false)
	}
	if err == nil {
		err = f(ctx, o.session)
	}
	if err != nil {
		o.discard()
	}
	return err
}

// leave ends the session with its last user. If a new one has the turn already, that is left to it.
func (o *opening) leave() {
	if o.users.Add(-1) > 0 {
		return
	}
	select {
	case o.turn <- struct{}{}:
		o.discard()
		<-o.turn
	default:
	}
}

func (o *opening) discard() {
	if o.session != nil {
		discardAll(map[sequence.ChainID]*builder.Block{0: {Session: o.session}})
	}
	o.session = nil
}

var errOtherHead = errors.New("the chain has another head here")

// Rehearse runs calls at the start of the block after a head, and returns the last one that has begun. That is Stopped if it
// calls another chain.
//
// Deprecated: it misses the agreed subblocks. Use engine.Front.
func (r *Runner) Rehearse(ctx context.Context, chain sequence.ChainID, head uint64, calls []engine.Call) (last engine.Probed, err error) {
	r.mu.Lock()
	state := r.latest.of[chain]
	r.mu.Unlock()
	if state == nil || state.Blocks[chain].Chain.Aside() { // a slow engine gets no more work
		return last, ErrNoSlot
	}
	err = r.atOpening(ctx, chain, func(ctx context.Context, s engine.Session) error {
		if s.Header().Number != head+1 {
			last.Err = errOtherHead
			return nil
		}
		// The first call only names whose call of Want counts.
		last, err = engine.Probe(engine.Passive(ctx), s, engine.Call{From: synccall.Simulator, To: intent.RouterV2, Gas: params.TxGas, StopAt: synccall.Want, Then: calls})
		if n := len(last.Then); n > 0 {
			last = last.Then[n-1]
		}
		return err
	})
	return last, errors.Join(err, last.Err)
}
