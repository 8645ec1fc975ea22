package builder

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Reasons why a Review fails. Package slots explains them with all other reasons not to vote.
var (
	ErrNotReady = errors.New("this operator cannot run it")
	ErrBundle   = errors.New("bundle is not whole")
	ErrFollows  = errors.New("bundle without the transaction that it follows")
	ErrRefund   = errors.New("gas refund against the policy")
)

// bundles is the kind sequence.BundleStep. pending.go chooses the bundles to try, and attempt.go runs one.
type bundles struct{}

func (bundles) build(ctx context.Context, r *run, at sequence.Place) error {
	if at == sequence.AfterFills {
		return r.runBundlesUntil(ctx, r.Times.Cut)
	}
	r.gather(ctx)
	return r.runBundlesUntil(ctx, r.Times.Fill)
}

func (bundles) admit(ctx context.Context, v *Review, w sequence.Work) (checks, error) {
	if _, err := v.Refunds.Rebate(w.Steps[0].Terms); err != nil {
		return checks{}, fmt.Errorf("%w: bundle %s: %w", ErrRefund, w.Steps[0].Bundle, err)
	}
	b, kept, err := v.checkWhole(ctx, w.Steps)
	if err != nil {
		return checks{}, err
	}
	whole := b
	if len(kept) > 0 {
		whole = nil
	}
	if err := v.checkMarks(w, whole); err != nil {
		return checks{}, err
	}
	carried, err := v.admitPlans(w.Steps)
	if err != nil || w.Steps[0].Intent() != nil {
		return checks{after: carried}, err
	}
	if b.Intent() != nil {
		return checks{}, fmt.Errorf("%w: bundle %s has an intent, which cannot be completed", ErrBundle, w.Steps[0].Bundle)
	}
	return checks{
		before: v.conditions(w.Steps),
		after: func(results [][]engine.TxResult) error {
			return cmp.Or(carried(results), v.checkOutcome(w.Steps, results, whole != nil), checkEmitted(b, w.Steps, results), v.checkOwnRelays(b, kept, w.Steps, results))
		},
	}, v.checkFollowed(w)
}

// Outcomes is the bundle pool, as far as it learns what was agreed on.
type Outcomes interface {
	// Agreed tells which bundles were executed in a slot by others.
	Agreed(subblocks []*sequence.Subblock, ran map[common.Hash]bundlepool.Ran) []common.Hash
	// Done tells what became of a bundle that this operator executed, or tried to.
	Done(hash common.Hash, o bundlepool.Outcome) error
	Get(hash common.Hash) (*bundlepool.Entry, bool)
}

func (bundles) report(a *Agreed, counts *Counts) {
	others := a.Subblock.Steps // whose bundles this operator has not taken from its pool
	var tried []Tried
	if a.Order != nil {
		others = others[:a.Subblock.Decrypted()]
		tried = slices.Concat(a.Order.Waiting, a.Order.Bundles)
	}
	for _, t := range tried {
		err := a.Bundles.Done(t.Hash, *t.Outcome)
		if errors.Is(err, bundlepool.ErrNotPending) { // it was cancelled, or could not run any more
			a.Log.Debug("Bundle ended while it was tried", "bundle", t.Hash, "slot", a.Subblock.Slot, "err", err)
		} else if err != nil {
			a.Log.Warn("Outcome of a bundle was not taken", "bundle", t.Hash, "slot", a.Subblock.Slot, "err", err)
		}
		switch t.Outcome.Kind {
		case bundlepool.Execute:
			counts.Executed++
		case bundlepool.Retry:
			counts.PutOff++
		case bundlepool.Fail:
			counts.Failed++
		}
	}
	if executed := len(slices.Collect((&sequence.Subblock{Steps: others}).Bundles())); executed > 0 {
		a.Bundles.Agreed(a.Slot, a.Ran())
		counts.Executed += executed
	}
	a.reportCarried()
	a.earn()
}

// checkFollowed: the transaction that a bundle follows is before it, in the same block.
func (v *Review) checkFollowed(w sequence.Work) error {
	bundle, target := w.Steps[0].Bundle, w.Steps[0].Terms.Followed()
	if target == (common.Hash{}) {
		return nil
	}
	if !v.Followers {
		return fmt.Errorf("%w: bundle %s follows %s by its hash, and this operator takes no such bundles", ErrFollows, bundle, target)
	}
	own, led := sequence.Own(w.Steps)
	if led {
		return nil
	}
	if v.contents == nil {
		v.contents = v.Contents()
	}
	v.contents.Run(v.Steps[v.counted:w.First]...)
	v.counted = w.First
	if !v.contents.Has(own[0].Chain, target) {
		return fmt.Errorf("%w: bundle %s follows %s, which is not before it in the block of chain %s", ErrFollows, bundle, target, own[0].Chain)
	}
	return nil
}

// conditions returns the check of a bundle's conditions. Each has to hold before the bundle's first step on its chain,
// and after the transaction that the bundle follows.
func (v *Review) conditions(steps []sequence.Step) func(context.Context, int) error {
	terms := steps[0].Terms
	if terms == nil {
		return nil
	}
	own, _ := sequence.Own(steps)
	first := map[sequence.ChainID]int{}
	for i := len(steps) - 1; i >= len(steps)-len(own); i-- {
		first[steps[i].Chain] = i
	}
	return func(ctx context.Context, step int) error {
		chain := steps[step].Chain
		if first[chain] != step {
			return nil
		}
		for i := range terms.Conditions {
			c := &terms.Conditions[i]
			if c.Chain != chain {
				continue
			}
			if err := v.Blocks[chain].Session.Check(ctx, c.Conditional()); errors.Is(err, engine.ErrCondition) {
				return fmt.Errorf("%w: a condition of bundle %s does not hold on chain %s: %w", ErrBundle, steps[0].Bundle, chain, err)
			} else if err != nil {
				return &ChainError{chain, err}
			}
		}
		return nil
	}
}

// checkOutcome: the bundle's transactions have succeeded, its messages are relayed, and it has paid for its rebate. What
// came of the transaction that it follows does not count.
func (v *Review) checkOutcome(steps []sequence.Step, results [][]engine.TxResult, whole bool) error {
	own, _ := sequence.Own(steps)
	var logs []relay.Log // of the bundle so far
	for i := len(steps) - len(own); i < len(steps); i++ {
		st := &steps[i]
		for _, r := range results[i] {
			if !r.Succeeded() && !st.MayRevert {
				return fmt.Errorf("%w: transaction %s of bundle %s failed on chain %s", ErrBundle, r.Hash, st.Bundle, st.Chain)
			}
			for _, l := range r.Logs {
				logs = append(logs, relay.Log{Chain: st.Chain, Slot: v.Slot, Log: l})
			}
		}
		if st.Relay && !st.Carrier {
			more := i+1 < len(steps) && steps[i+1].Relay && !steps[i+1].Carrier && steps[i+1].Chain == st.Chain
			if err := checkRelay(st, results[i], logs, whole && !more); err != nil {
				return err
			}
		}
	}
	if steps[0].Rebate() == 0 {
		return nil
	}
	baseFee := func(id sequence.ChainID) *big.Int { return v.Blocks[id].Session.Header().BaseFee }
	if err := refund.Settle(v.Refunds, sequence.BundleOf(steps), steps, results, baseFee); err != nil {
		return fmt.Errorf("%w: bundle %s: %w", ErrRefund, steps[0].Bundle, err)
	}
	return nil
}

// checkEmitted: the transactions in the steps have emitted the logs that their bundle requires.
func checkEmitted(b *sequence.Bundle, steps []sequence.Step, results [][]engine.TxResult) error {
	if b.Terms == nil || b.Terms.Logs == nil {
		return nil
	}
	itemOf := map[string]int{}
	for i, it := range b.Items {
		itemOf[string(it.Transaction)] = i
	}
	for i, st := range steps {
		for j, r := range results[i] {
			item, ok := itemOf[string(st.Transactions[j])]
			if !ok { // a relay, or the transaction that the bundle follows
				continue
			}
			if err := b.Terms.CheckEmitted(item, r.Logs); err != nil {
				return fmt.Errorf("%w: transaction %s of bundle %s on chain %s: %w", ErrBundle, r.Hash, st.Bundle, st.Chain, err)
			}
		}
	}
	return nil
}

// checkRelay: transactions of a relay step relay messages and do nothing else, and after
// the last one of a bundle that runs whole none is left that the bundle has sent there.
func checkRelay(st *sequence.Step, results []engine.TxResult, logs []relay.Log, all bool) error {
	for i := range results {
		if !relay.Relays(st.Transactions[i], results[i].Logs) {
			return fmt.Errorf("%w: transaction %s of a relay step of bundle %s on chain %s relays no message", ErrBundle, results[i].Hash, st.Bundle, st.Chain)
		}
	}
	if left := len(relay.Pending(st.Chain, logs)); all && left > 0 {
		return fmt.Errorf("%w: a relay step of bundle %s leaves %d messages to chain %s", ErrBundle, st.Bundle, left, st.Chain)
	}
	return nil
}

// checkWhole: the steps of a bundle are the bundle as it was sent, which it returns, whole and in order, in
// blocks that L1 takes back together. A bundle that was executed before, and lost some of its blocks, is
// completed: kept is what is missing in the steps, and in valid blocks already, as this operator sees it.
func (v *Review) checkWhole(ctx context.Context, steps []sequence.Step) (_ *sequence.Bundle, kept []Kept, err error) {
	hash, first := steps[0].Bundle, v.Blocks[steps[0].Chain]
	for _, st := range steps {
		if v.Blocks[st.Chain].L1Origin != first.L1Origin {
			return nil, nil, fmt.Errorf("%w: bundle %s is on blocks with different L1 origins", ErrBundle, hash)
		}
	}
	b := sequence.BundleOf(steps)
	if b.First() > v.Slot {
		return nil, nil, fmt.Errorf("%w: the first slot of bundle %s is %d", ErrBundle, hash, b.First())
	}
	if b.Hash() == hash && b.Expiry >= v.Slot {
		return b, nil, nil
	}
	e, ok := v.Bundle(hash)
	if !ok {
		return nil, nil, fmt.Errorf("%w: the steps are not bundle %s, or it has expired", ErrBundle, hash)
	}
	kept, err = v.Surviving(ctx, hash)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: what is still valid of bundle %s cannot be read: %w", ErrNotReady, hash, err)
	}
	if !completes(e.Bundle, b, kept, v.Version) {
		return nil, nil, fmt.Errorf("%w: the steps are not bundle %s, or it has expired, and they do not complete it", ErrBundle, hash)
	}
	return e.Bundle, kept, nil
}

// completes says whether the items of rest are, in order, all that is not in valid blocks already.
func completes(b, rest *sequence.Bundle, kept []Kept, version uint64) bool {
	if len(kept) == 0 || rest.Terms != nil || torn(b, kept) {
		return false // then it runs whole, before it expires; the terms were met when it ran first
	}
	items := rest.Items
	var last *sequence.BundleItem // of rest
	for i := range b.Items {
		it := &b.Items[i]
		survives := slices.ContainsFunc(kept, func(k Kept) bool { return k.Item == i })
		here := len(items) > 0 && items[0].Chain == it.Chain && items[0].MayRevert == it.MayRevert && items[0].Sync == it.Sync &&
			bytes.Equal(items[0].Transaction, it.Transaction)
		switch {
		case here && (it.Relay() || !survives): // a relay step may have relayed a part
			last, items = &items[0], items[1:]
		case version >= protocol.V3 && it.Relay() && last != nil && last.Relay() && last.Chain == it.Chain: // their steps read as one item
		case !survives:
			return false
		}
	}
	return len(items) == 0
}
