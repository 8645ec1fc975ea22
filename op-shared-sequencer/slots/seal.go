package slots

import (
	"context"
	"fmt"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// state states the result of the steps on each block, and seals the blocks if it is the
// slot's last subblock. A chain that could not be worked on stays as it was.
func (sl *Slot) state(ctx context.Context, sub, before *sequence.Subblock, last bool) error {
	results := make([]sequence.Result, len(sl.blocks))
	index := map[*block]int{}
	for i, b := range sl.blocks {
		index[b] = i
	}
	if err := each(sl.blocks, func(b *block) (err error) {
		r := &results[index[b]]
		switch {
		case b.err != nil:
			*r = before.Result(b.ID)
		case last:
			if err = sl.sealWith(ctx, b, sub); err == nil {
				*r = b.sealedResult()
			}
		default:
			*r, err = b.session.Result(ctx)
		}
		return err
	}); err != nil {
		return fmt.Errorf("concluding subblock %d of slot %d: %w", sub.Index, sl.Time, err)
	}
	sub.Results = results
	if !last {
		return nil
	}
	for _, b := range sl.blocks {
		seal := sequence.Seal{Chain: b.ID, Number: b.opening.ParentNumber + 1}
		if b.err == nil {
			seal = b.ownSeal(sl.rules.Version >= protocol.V3)
		}
		sub.Seals = append(sub.Seals, seal)
	}
	return nil
}

// sealWith seals a block with a subblock that is not agreed on yet. If that adds transactions to the block, one of
// them may be why two clients differ, and a leader has to try without them first.
func (sl *Slot) sealWith(ctx context.Context, b *block, sub *sequence.Subblock) error {
	final := sl.rules.Agreed() && !hasSteps(sub, b.ID)
	return sl.timed(StageSeal, b, sub.Index, func() error { return b.seal(ctx, sub, final) })
}

func hasSteps(sub *sequence.Subblock, chain sequence.ChainID) bool {
	return slices.ContainsFunc(sub.Steps, func(st sequence.Step) bool { return st.Chain == chain })
}

// compare checks what the subblock states of each block, and its seals.
func (sl *Slot) compare(ctx context.Context, sub, before *sequence.Subblock) error {
	if len(sub.Results) != len(sl.blocks) {
		return fmt.Errorf("%w: %d results for %d open blocks", ErrOutOfPlace, len(sub.Results), len(sl.blocks))
	}
	leftOut := map[*block]bool{}
	for i, b := range sl.blocks {
		var err error
		if leftOut[b], err = b.checkPlace(sub, before, i); err != nil {
			return err
		}
	}
	return each(sl.blocks, func(b *block) error {
		if leftOut[b] {
			return nil
		}
		want := sub.Result(b.ID)
		if !sub.Last() {
			have, err := b.session.Result(ctx)
			if err == nil && have != want {
				err = fmt.Errorf("%w: %+v, execution gives %+v", ErrResult, want, have)
			}
			return err
		}
		if err := sl.sealWith(ctx, b, sub); err != nil {
			return err
		}
		if have := b.sealedResult(); have != want {
			return fmt.Errorf("%w: %+v, execution gives %+v", ErrResult, want, have)
		}
		seal, _ := sub.Seal(b.ID)
		if seal.BlockHash != b.ref.Hash || seal.Number != b.ref.Number {
			return fmt.Errorf("%w: block %d %s, execution gives %s", ErrResult, seal.Number, seal.BlockHash, b.ref)
		}
		if have := b.ownSeal(seal.HasRoots()); have != seal {
			return fmt.Errorf("%w: %+v, execution gives %+v", ErrResult, seal, have)
		}
		return nil
	})
}

// checkPlace checks that the subblock has the block in the given place. A block is left out whose hash follows
// later, or that cannot be worked on here: then the subblock does not change it.
func (b *block) checkPlace(sub, before *sequence.Subblock, place int) (leftOut bool, _ error) {
	result := sub.Results[place]
	if result.Chain != b.ID {
		return false, fmt.Errorf("%w: a result of chain %s, which has no open block", ErrOutOfPlace, result.Chain)
	}
	deferred := false
	if sub.Last() {
		seal := sub.Seals[place]
		if seal.Number != b.opening.ParentNumber+1 { // also of a block whose hash follows later
			return false, fmt.Errorf("%w: block %d of chain %s is sealed as %d", ErrResult, b.opening.ParentNumber+1, b.ID, seal.Number)
		}
		deferred = seal.Deferred()
		if deferred && before == nil {
			return false, fmt.Errorf("%w: chain %s is opened and not sealed", ErrOmission, b.ID)
		}
		if b.err != nil && !deferred {
			return false, fmt.Errorf("%w: chain %s: %w", ErrNotReady, b.ID, b.err)
		}
	}
	if !deferred && b.err == nil {
		return false, nil
	}
	if result != before.Result(b.ID) {
		return true, fmt.Errorf("%w: chain %s is left out and its result changes", ErrResult, b.ID)
	}
	if deferred && hasSteps(sub, b.ID) {
		return true, fmt.Errorf("%w: chain %s has steps and no seal", ErrOmission, b.ID)
	}
	return true, nil
}

// checkSeal says whether a sealed block is the one that was agreed.
func (b *block) checkSeal(last *sequence.Subblock) error {
	if seal, ok := last.Seal(b.ID); ok && !seal.Deferred() && seal.BlockHash != b.ref.Hash {
		return fmt.Errorf("%w: block %s, agreed is %s", errDiverged, b.ref, seal.BlockHash)
	}
	return nil
}
