package builder

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// kind is all that a kind of step does. Package slots runs the steps' transactions and checks their messages, whatever
// the kind.
type kind interface {
	// build adds the leader's work at one of the kind's places.
	build(ctx context.Context, r *run, at sequence.Place) error
	// admit checks a piece of work before any step of its subblock runs. Pieces come in their order.
	admit(ctx context.Context, v *Review, w sequence.Work) (checks, error)
	// report tells those who wait for such work what came of it in an agreed subblock.
	report(a *Agreed, counts *Counts)
}

// checks are what is left to check of a piece of work once it is admitted. Either may be nil.
type checks struct {
	// before is called when one of its steps is next on its chain. Chains run in parallel.
	before func(ctx context.Context, step int) error
	// after is called with the results of its steps.
	after func(results [][]engine.TxResult) error
}

var kinds = [...]kind{
	sequence.FillStep:   fills{},
	sequence.RelayStep:  relays{},
	sequence.BundleStep: bundles{},
}

// plain is embedded by kinds whose transactions have no rules but their chain's, and no status but their receipts.
type plain struct{}

func (plain) admit(_ context.Context, v *Review, w sequence.Work) (checks, error) { //nolint:unparam // it is a kind's method
	return checks{}, v.checkMarks(w, nil)
}

func (plain) report(*Agreed, *Counts) {}

// Review checks the steps of a well-formed subblock by the rules of their kinds. Followers use it, and so does a leader
// before it signs.
type Review struct {
	Slot   sequence.Slot
	Steps  []sequence.Step
	Blocks map[sequence.ChainID]*Block // of all the steps' chains
	// Contents and Surviving are as in Task.
	Contents  func() *sequence.Contents
	Surviving func(ctx context.Context, bundle common.Hash) ([]Kept, error)
	// Bundle returns a bundle that this operator knows, in any state.
	Bundle  func(hash common.Hash) (*bundlepool.Entry, bool)
	Refunds refund.Policy
	// Followers says that bundles may follow a transaction by its hash.
	Followers bool
	// Version is the protocol's. Zero: 1.
	Version uint64

	admitted []*admitted // by step
	contents *sequence.Contents
	counted  int // steps in contents
}

type admitted struct {
	sequence.Work
	checks
}

// Admit checks what can be said without running the steps. It comes before the other methods.
func (v *Review) Admit(ctx context.Context) error {
	for w := range sequence.Works(v.Steps) {
		rest, err := kinds[w.Kind].admit(ctx, v, w)
		if err != nil {
			return err
		}
		a := &admitted{w, rest}
		for range w.Steps {
			v.admitted = append(v.admitted, a)
		}
	}
	return nil
}

// Before checks the state of a step's block, in which that step is next. It may be called for several chains at once.
func (v *Review) Before(ctx context.Context, step int) error {
	if a := v.admitted[step]; a.before != nil {
		return a.before(ctx, step-a.First)
	}
	return nil
}

// After checks the results of the steps.
func (v *Review) After(results [][]engine.TxResult) error {
	for i, a := range v.admitted {
		if i != a.First || a.after == nil {
			continue
		}
		if err := a.after(results[i : i+len(a.Steps)]); err != nil {
			return err
		}
	}
	return nil
}

// Agreed is a subblock that operators have agreed on, with those who are to learn of it.
type Agreed struct {
	Subblock *sequence.Subblock
	Slot     []*sequence.Subblock // all of its slot so far
	Order    *Order               // nil if another operator led
	// Ran returns the results of the slot's transactions, as far as this operator has them.
	Ran     func() map[common.Hash]bundlepool.Ran
	Bundles Outcomes
	Results [][]engine.TxResult // of each step; nil if this operator has not run the subblock
	Credit  *credit.Book
	Log     log.Logger
}

// Counts says what came of the work that senders wait for. What is put off is tried again.
type Counts struct{ Executed, Failed, PutOff int }

// Report has each kind report its work.
func (a *Agreed) Report() (counts Counts) {
	for _, k := range kinds {
		k.report(a, &counts)
	}
	return counts
}
