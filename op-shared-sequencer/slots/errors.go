package slots

import (
	"context"
	"errors"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/l1"
)

// Reasons why an operator does not vote for a subblock. They wrap what was found.
var (
	// ErrOutOfPlace: it does not follow what is agreed.
	ErrOutOfPlace = errors.New("subblock does not follow what is agreed")
	// ErrTooEarly: its slot is further ahead than clocks may differ.
	ErrTooEarly = errors.New("slot is too early")
	// ErrOmission: a chain was left out that could have been built on.
	ErrOmission = errors.New("chain was left out")
	// ErrAttributes: an opening is not what this operator's own view of L1 gives.
	ErrAttributes = errors.New("wrong attributes")
	// ErrNotReady: this operator cannot run the subblock now; it says nothing about the leader.
	ErrNotReady = builder.ErrNotReady
	// ErrBundle: the steps of a bundle are not the whole bundle, or one of them failed.
	ErrBundle = builder.ErrBundle
	// ErrFollows: a bundle follows a transaction that is not before it in its block, or follows one although this operator
	// does not take such bundles.
	ErrFollows = builder.ErrFollows
	// ErrRefund: a bundle has a rebate that this operator's policy does not give.
	ErrRefund = builder.ErrRefund
	// ErrPlace: a step is where the rule for the place of cross-chain work has none for it.
	ErrPlace = errors.New("step is out of its place")
	// ErrResult: execution has another result than the subblock states.
	ErrResult = errors.New("wrong result")
	// ErrTransaction: a transaction cannot be included where the subblock has it.
	ErrTransaction = errors.New("transaction refused")
)

// Why a chain of a slot cannot be worked on at the moment, although it may be soon.
var (
	errBusy  = errors.New("its last block is being delivered") // or its reconciler uses it
	errMoved = errors.New("chain has moved")                   // its driver builds on another block than the slot
)

// errDiverged: this operator's engine has other results than the operators agreed on.
var errDiverged = errors.New("its engine differs from what was agreed: compare its version and genesis with the other operators', then rebuild its data directory")

// blame finds out which chain made the leader's work on the slot fail, if one did. ctx is the work's.
func (l *leading) blame(ctx context.Context, sl *Slot, err error) error {
	outOfTime := l.Bounded && errors.Is(ctx.Err(), context.DeadlineExceeded)
	if outOfTime {
		l.lineup.Failed(sl.blocks[0].ID, false)
	} else if why := ctx.Err(); errors.Is(why, context.DeadlineExceeded) {
		return fmt.Errorf("slot not finished in the time of the turn: %w", why)
	} else if why != nil {
		return chains.ErrAborted
	}
	broken, ok := errors.AsType[*builder.ChainError](err)
	if !ok || errors.Is(err, l1.ErrSilent) { // L1 is no chain's trouble
		return err
	}
	b := sl.block(broken.Chain)
	if !outOfTime {
		l.lineup.Failed(b.ID, false)
	}
	switch {
	case chains.IsEngineFailure(broken.Err):
		b.EngineFailed(broken.Err)
	case errors.Is(broken.Err, engine.ErrInvalidAttributes) && b.Driver != nil:
		b.Driver.BackOffFor("its engine has refused the attributes of its next block")
	}
	return err
}
