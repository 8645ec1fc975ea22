package dryrun

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// upcoming is the slot that the runner shows next. Each leads to the one after it, so a slow reader misses none.
type upcoming struct {
	shown chan struct{} // closed once the other fields are set
	state *State
	then  *upcoming
}

func newUpcoming() *upcoming { return &upcoming{shown: make(chan struct{})} }

// noBlock is ErrNoSlot for a chain that a slot lacks.
type noBlock struct {
	chain sequence.ChainID
	slot  sequence.Slot
}

func (e noBlock) Unwrap() error { return ErrNoSlot }
func (e noBlock) Error() string {
	return fmt.Sprintf("chain %s has no block in slot %d: %v", e.chain, e.slot, ErrNoSlot)
}

// runOrPostpone runs a bundle in a slot. If that lacks a chain, the error is a betweenSlots. needs are the chains that it is known to need.
func (r *Runner) runOrPostpone(ctx context.Context, s *State, next *upcoming, b *sequence.Bundle, needs []sequence.ChainID) (*bundlepool.BundleResult, error) {
	res, err := r.run(ctx, s, b)
	lacking, ok := errors.AsType[noBlock](err)
	if !ok {
		return res, err
	}
	if !slices.Contains(needs, lacking.chain) { // one of its transactions has called that chain
		needs = append(slices.Clone(needs), lacking.chain)
	}
	return res, betweenSlots{error: err, runner: r, bundle: b, needs: needs, next: next}
}

// betweenSlots is ErrNoSlot for a bundle whose chains a later slot may have.
type betweenSlots struct {
	error
	runner *Runner
	bundle *sequence.Bundle
	needs  []sequence.ChainID
	next   *upcoming
}

func (e betweenSlots) Unwrap() error { return e.error }

// Period is the number of seconds between two slots that have all the chains.
func (e betweenSlots) Period() uint64 { return cadence.KnownTo(e.runner.executor).Period(e.needs...) }

// Await waits for such a slot, and returns how to run the bundle at its start, or nil if ctx ends first. It keeps hold of
// that slot, because at a voter it can be the newest for only a moment.
func (e betweenSlots) Await(ctx context.Context) func(context.Context) (*bundlepool.BundleResult, error) {
	for slot := e.next; ; slot = slot.then {
		select {
		case <-slot.shown:
		case <-ctx.Done():
			return nil
		}
		if slot.state.hasBlocks(e.needs) {
			return func(ctx context.Context) (*bundlepool.BundleResult, error) {
				return e.runner.runOrPostpone(ctx, slot.state, slot.then, e.bundle, e.needs)
			}
		}
	}
}

func (s *State) hasBlocks(chains []sequence.ChainID) bool {
	for _, id := range chains {
		if _, ok := s.Blocks[id]; !ok {
			return false
		}
	}
	return true
}
