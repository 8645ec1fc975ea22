package sequencer

import (
	"context"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/worker"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/turns"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Driven implements rotation.Drivable.
func (s *Sequencer) Driven(outer rotation.Machine) rotation.Driven {
	if own, ok := outer.(*Sequencer); !ok || own != s {
		return nil
	}
	return driven{s, s.attendance}
}

type driven struct {
	*Sequencer
	lineup.Listener
}

func (d driven) Verify(ctx context.Context, p rotation.Proposed) error  { return d.verify(ctx, p) }
func (d driven) Commit(ctx context.Context, c rotation.Committed) error { return d.commit(ctx, c) }

// RunOn replaces Go's runtime. It is called before Start.
func (d driven) RunOn(h worker.Host) { d.worker.Host = h }

// Tick takes the place of keepTime in a sequencer without reconcilers.
func (d driven) Tick() (rest time.Duration) { return d.tick() }

var (
	_ turns.Paced      = driven{}
	_ forecast.Machine = driven{}
)

func (d driven) Pace() turns.Pace { return d.attendance.Pace() }

func (d driven) StreamTo(send func(forecast.Fragment)) { d.slots.Forecasts = send }

func (d driven) Foresee(from common.Address, f forecast.Fragment) {
	d.worker.Inbox.Take(from, f)
	d.step(d.streamed).Begin()
}

func (d driven) Expect(leader common.Address) {
	d.note(func(t *turn.Turn) { t.Expect(leader) })
	d.step(d.streamed).Begin()
}

func (d driven) streamed(t *turn.Turn) turn.Order {
	return t.Streamed(d.worker.Inbox.Stream(t.Expected()) != nil)
}

func (d driven) Close(sub *sequence.Subblock) { d.lane.Postpone(sub) }

func (d driven) Follow(t rotation.Terms) (err error) {
	if t.Chains != nil {
		err = d.SetChains(t.Chains)
	}
	if t.Params != nil {
		if err := d.SetParams(*t.Params); err != nil {
			d.fatal(fmt.Errorf("the parameters %s: %w", t.Params, err))
		}
	}
	d.SealAtOnce(t.Seal)
	return err
}

// Only machines that wrap the sequencer make the next three calls.

// Verify implements rotation.Machine.
func (s *Sequencer) Verify(ctx context.Context, sub *sequence.Subblock) error {
	return s.verify(ctx, s.unwrap(ctx, sub))
}

// Witness implements rotation.Witness.
func (s *Sequencer) Witness(a rotation.Agreed) { s.witnessed = a }

// Commit implements rotation.Machine.
func (s *Sequencer) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	return s.commit(ctx, rotation.Committed{Proposed: s.unwrap(ctx, sub), How: s.witnessed, Agreement: agreement})
}

func (s *Sequencer) unwrap(ctx context.Context, sub *sequence.Subblock) rotation.Proposed {
	if s.known(sub) != (common.Hash{}) {
		return rotation.Proposed{Subblock: sub}
	}
	return rotation.Proposed{Subblock: sub, Hash: rotation.HashOf(ctx, sub)}
}
