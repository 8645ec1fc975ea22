package solo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// retryDelay is the pause after a turn that failed. Without it a turn that fails at once would
// be a hot loop.
const retryDelay = 50 * time.Millisecond

// Rotation drives the machine in one goroutine.
type Rotation struct {
	machine rotation.Driven
	clock   clock.Clock
	log     log.Logger

	// Only the goroutine that drives the machine uses these.
	wal       *Log               // nil: nothing is kept
	unwritten *sequence.Subblock // was proposed, and has to be written before it is committed
	committed int                // how many of the log's subblocks the machine has

	mu     sync.Mutex
	cancel context.CancelFunc
	done   chan struct{}
}

var _ rotation.Rotation = (*Rotation)(nil)

// New makes a rotation for one operator that keeps nothing: a restart loses the subblocks of an unsealed slot.
func New(machine rotation.Machine, clk clock.Clock, l log.Logger) *Rotation {
	return &Rotation{machine: rotation.Adapt(machine), clock: clk, log: l}
}

// NewDurable makes a rotation for one operator that commits no subblock which a restart could lose.
func NewDurable(machine rotation.Machine, wal *Log, clk clock.Clock, l log.Logger) *Rotation {
	return &Rotation{machine: rotation.Adapt(machine), wal: wal, clock: clk, log: l}
}

// Start commits what the log has, seals that slot, and begins to drive the machine. The rotation ends with Stop, or
// with ctx.
func (r *Rotation) Start(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cancel != nil {
		return errors.New("rotation has been started before")
	}
	ctx, r.cancel = context.WithCancel(ctx)
	r.done = make(chan struct{})
	err := r.sealOpenSlot(ctx) // before the RPC is served, which would call its bundles pending
	go func() {
		defer close(r.done)
		for err != nil && ctx.Err() == nil {
			r.pause(ctx, fmt.Errorf("recovering the unsealed slot (unless the disk is full, %s): %w", r.wal.remedy(), err))
			err = r.sealOpenSlot(ctx)
		}
		r.run(ctx)
		// The next start may be with another rotation, another release or another sequencer. None of them reads the log.
		if err := r.sealOpenSlot(context.WithoutCancel(ctx)); err != nil {
			r.log.Error("Confirmed subblocks are not in the ledger: start this release again, with the rotation solo", "err", err)
		}
	}()
	return nil
}

// Stop ends the rotation. It waits for the turn in progress, and until the open slot is in the ledger.
func (r *Rotation) Stop(ctx context.Context) error {
	r.mu.Lock()
	cancel, done := r.cancel, r.done
	r.mu.Unlock()
	if cancel == nil {
		return nil
	}
	cancel()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Schedule: the one operator always leads.
func (r *Rotation) Schedule(n int) []rotation.Turn { return make([]rotation.Turn, n) }

func (r *Rotation) run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := r.turn(ctx); err != nil && ctx.Err() == nil {
			r.pause(ctx, err)
		}
	}
}

func (r *Rotation) pause(ctx context.Context, err error) {
	if errors.Is(err, rotation.ErrPass) {
		r.log.Debug("Nothing can be proposed yet", "err", err)
	} else {
		r.log.Warn("Turn failed, it is tried again", "err", err)
	}
	_ = r.clock.SleepCtx(ctx, retryDelay)
}

// turn commits the next subblock. One that is, or may be, on the disk is tried until it is committed.
func (r *Rotation) turn(ctx context.Context) error {
	if r.unwritten != nil || r.wal != nil && r.committed < r.wal.Len() {
		return r.flush(ctx)
	}
	if err := r.machine.Next(ctx); err != nil {
		return err
	}
	sub, err := r.machine.Propose(ctx, nil)
	if err != nil {
		return err
	}
	if r.wal == nil || !r.wal.needs(sub) {
		return r.commit(ctx, sub)
	}
	r.unwritten = sub
	return r.flush(ctx)
}

func (r *Rotation) commit(ctx context.Context, sub *sequence.Subblock) error {
	return r.machine.Commit(ctx, rotation.Committed{Proposed: rotation.Proposed{Subblock: sub}})
}

// flush writes the proposed subblock, and commits all of the log that the machine lacks.
func (r *Rotation) flush(ctx context.Context) error {
	if r.unwritten != nil {
		if err := r.wal.append(r.unwritten); err != nil {
			return err
		}
		r.unwritten = nil
	}
	for r.committed < r.wal.Len() {
		sub := r.wal.subblocks[r.committed]
		// A stop does not interrupt it: a block that is in the ledger would not reach its engine.
		if err := r.commit(context.WithoutCancel(ctx), sub); err != nil {
			r.committed = 0 // the machine is back at the ledger's end
			return err
		}
		r.committed++
		if sub.Last() { // the ledger has them now
			r.wal.subblocks = nil
			r.committed = 0
		}
	}
	return nil
}

// sealOpenSlot brings all subblocks of the log into the ledger. A chain that cannot make its block now does so later.
func (r *Rotation) sealOpenSlot(ctx context.Context) error {
	if r.wal == nil {
		return nil
	}
	if err := r.flush(ctx); err != nil {
		return err
	}
	r.unwritten = r.wal.closing()
	if r.unwritten != nil {
		r.machine.Close(r.unwritten)
		r.log.Info("Sealing the open slot with its confirmed subblocks", "slot", r.unwritten.Slot, "subblocks", r.unwritten.Index)
	}
	return r.flush(ctx)
}
