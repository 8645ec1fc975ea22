package builder

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/stretch"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Reasons why a Review fails. Package slots explains them with all other reasons not to vote.
var (
	ErrNotReady = errors.New("this operator cannot run it")
	ErrBundle   = errors.New("bundle is not whole")
	ErrFollows  = errors.New("bundle without the transaction that it follows")
	ErrRefund   = errors.New("gas refund against the policy")
)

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

	// What can only be checked while the steps run, and once they have: see Before and After.
	before   map[int]func(context.Context) error // by step
	after    []func(results [][]engine.TxResult) error
	contents *sequence.Contents
	counted  int // steps in contents
}

// Before checks the state of a step's block, in which that step is next, or the first of its stretch. It may be called for several chains at once.
func (v *Review) Before(ctx context.Context, step int) error {
	if check := v.before[step]; check != nil {
		return check(ctx)
	}
	return nil
}

// After checks the results of the steps.
func (v *Review) After(results [][]engine.TxResult) error {
	for _, check := range v.after {
		if err := check(results); err != nil {
			return err
		}
	}
	return nil
}

// CheckMessages checks those of a piece of work that another operator has led. Only the steps of one plan may execute messages
// of later steps.
func CheckMessages(logs *executor.Slot, work []sequence.Step, txs [][]executor.Tx) (err error) {
	for first, steps := range sequence.Executions(work) {
		if !planned(steps) {
			err = logs.Apply(steps[0].Chain, txs[first])
		} else {
			parts := make([]executor.Part, len(steps))
			for i, st := range steps {
				parts[i] = executor.Part{Chain: st.Chain, Tx: txs[first+i][0]}
			}
			err = logs.ApplyTogether(parts)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// planned says whether one of sequence.Executions is an intent or a bracket.
func planned(steps []sequence.Step) bool { return steps[0].Carrier || steps[0].Intent() != nil }

// admitPlans checks the intent or the brackets in a bundle's well-formed steps, and later their results.
func (v *Review) admitPlans(w sequence.Work) error {
	hash := w.Steps[0].Bundle
	for first, steps := range sequence.Executions(w.Steps) {
		if !planned(steps) {
			continue
		}
		for _, st := range steps {
			if !v.Blocks[st.Chain].Synchronous {
				return fmt.Errorf("%w: bundle %s has carriers, and chain %s has not opted in to synchronous calls", ErrBundle, hash, st.Chain)
			}
		}
		plan, err := synccall.Check(steps)
		if err != nil {
			return fmt.Errorf("%w: bundle %s: %w", ErrBundle, hash, err)
		}
		v.after = append(v.after, func(all [][]engine.TxResult) error {
			results := all[w.First+first:]
			if i := plan.Ran(steps, results); i >= 0 {
				return fmt.Errorf("%w: the carrier %s of bundle %s failed on chain %s, or found no router", ErrBundle, results[i][0].Hash, hash, steps[i].Chain)
			}
			return nil
		})
	}
	return nil
}

// admitClosers has the sender of each close checked later, unless nothing can have changed it since its last check.
func (v *Review) admitClosers() error {
	if v.Version < protocol.V4 {
		return nil
	}
	checked := map[sequence.ChainID][]common.Address{}
	for i, unknown := range stretch.Closers(v.Steps) {
		st := &v.Steps[i]
		from, err := types.Sender(types.LatestSignerForChainID(st.Chain.ID().ToBig()), decoded(st.Transactions[0]))
		if err != nil {
			return fmt.Errorf("%w: a carrier of bundle %s: %w", ErrBundle, st.Bundle, err)
		}
		if unknown {
			delete(checked, st.Chain)
		}
		if !slices.Contains(checked[st.Chain], from) {
			checked[st.Chain] = append(checked[st.Chain], from)
			v.before[i] = func(ctx context.Context) error { return v.checkCloser(ctx, st, from) }
		}
	}
	return nil
}

// checkCloser: the sender of close has no code. The router pays it, which would run that code in the middle of a bundle.
func (v *Review) checkCloser(ctx context.Context, st *sequence.Step, from common.Address) error {
	switch account, err := v.Blocks[st.Chain].Session.Account(ctx, from); {
	case err != nil:
		return &ChainError{st.Chain, err}
	case account.HasCode():
		return fmt.Errorf("%w: %s closes a bracket of bundle %s, and has code on chain %s", ErrBundle, from, st.Bundle, st.Chain)
	case account.CodeHash == common.Hash{}:
		return fmt.Errorf("%w: the engine of chain %s is too old for protocol version %d: upgrade op-geth", ErrNotReady, st.Chain, v.Version)
	}
	return nil
}
