package builder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func (v *Review) admitBundle(ctx context.Context, w sequence.Work) error {
	if _, err := v.Refunds.Rebate(w.Steps[0].Terms); err != nil {
		return fmt.Errorf("%w: bundle %s: %w", ErrRefund, w.Steps[0].Bundle, err)
	}
	b, kept, err := v.checkWhole(ctx, w.Steps)
	if err != nil {
		return err
	}
	whole := len(kept) == 0
	if err := v.checkMarks(w, whole); err != nil {
		return err
	}
	if err := v.admitPlans(w); err != nil || w.Steps[0].Intent() != nil {
		return err
	}
	if b.Intent() != nil {
		return fmt.Errorf("%w: bundle %s has an intent, which cannot be completed", ErrBundle, w.Steps[0].Bundle)
	}
	v.admitConditions(w)
	v.after = append(v.after, func(all [][]engine.TxResult) error {
		results := all[w.First : w.First+len(w.Steps)]
		if err := v.checkOutcome(w.Steps, results, whole); err != nil {
			return err
		}
		if err := checkEmitted(b, w.Steps, results); err != nil {
			return err
		}
		return v.checkOwnRelays(b, kept, w.Steps, results)
	})
	return v.checkFollowed(w)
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

// admitConditions has a bundle's conditions checked later. Each has to hold before the bundle's first step on its chain,
// and after the transaction that the bundle follows.
func (v *Review) admitConditions(w sequence.Work) {
	own, _ := sequence.Own(w.Steps)
	first := map[sequence.ChainID]int{}
	for i := len(w.Steps) - 1; i >= len(w.Steps)-len(own); i-- {
		first[w.Steps[i].Chain] = i
	}
	for i, st := range w.Steps {
		if terms := w.Steps[0].Terms; terms != nil && first[st.Chain] == i {
			v.before[w.First+i] = func(ctx context.Context) error { return v.checkConditions(ctx, w.Steps[0].Bundle, terms, st.Chain) }
		}
	}
}

func (v *Review) checkConditions(ctx context.Context, bundle common.Hash, terms *sequence.Terms, chain sequence.ChainID) error {
	for _, c := range terms.Conditions {
		if c.Chain != chain {
			continue
		}
		if err := v.Blocks[chain].Session.Check(ctx, c.Conditional()); errors.Is(err, engine.ErrCondition) {
			return fmt.Errorf("%w: a condition of bundle %s does not hold on chain %s: %w", ErrBundle, bundle, chain, err)
		} else if err != nil {
			return &ChainError{chain, err}
		}
	}
	return nil
}

// checkOutcome: the bundle's transactions have succeeded, its messages are relayed, and it has paid for its rebate. What
// came of the transaction that it follows does not count.
func (v *Review) checkOutcome(steps []sequence.Step, results [][]engine.TxResult, whole bool) error {
	own, _ := sequence.Own(steps)
	var logs trail
	for i := len(steps) - len(own); i < len(steps); i++ {
		st := &steps[i]
		for _, r := range results[i] {
			if !r.Succeeded() && !st.MayRevert {
				return fmt.Errorf("%w: transaction %s of bundle %s failed on chain %s", ErrBundle, r.Hash, st.Bundle, st.Chain)
			}
			logs.add(st.Chain, v.Slot, r.Logs)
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
		followsRelayOnChain := last != nil && last.Relay() && last.Chain == it.Chain
		switch {
		case here && (it.Relay() || !survives): // a relay step may have relayed a part
			last, items = &items[0], items[1:]
		case version >= protocol.V3 && it.Relay() && followsRelayOnChain: // their steps read as one item
		case !survives:
			return false
		}
	}
	return len(items) == 0
}

// checkMarks: each marked transaction of a piece of work is an item of the bundle that it is marked for. That is only compared
// for a whole bundle: the marks of one that is completed were checked when it began.
func (v *Review) checkMarks(w sequence.Work, whole bool) error {
	if v.Version < protocol.V3 {
		return nil
	}
	own, _ := sequence.Own(w.Steps)
	marked := false
	for i, st := range w.Steps {
		j := slices.IndexFunc(st.Transactions, mark.In)
		if j < 0 {
			continue
		}
		if w.Kind != sequence.BundleStep || st.Relay || i < len(w.Steps)-len(own) {
			return fmt.Errorf("%w: transaction %s on chain %s is marked, and is no item of a bundle", ErrBundle, crypto.Keccak256Hash(st.Transactions[j]), st.Chain)
		}
		marked = true
	}
	if !marked || !whole {
		return nil
	}
	var err error
	e, known := v.Bundle(w.Steps[0].Bundle) // which spares recovering its senders
	if !known {
		e, err = bundlepool.Admissible(sequence.BundleOf(w.Steps))
	}
	if err == nil {
		err = e.CheckMarks(common.Address{})
	}
	if err != nil {
		return fmt.Errorf("%w: bundle %s has marks: %w", ErrBundle, w.Steps[0].Bundle, err)
	}
	return nil
}

// checkOwnRelays: each relay item relays the messages that the bundle has sent to its chain, in their order, and no others. By
// another message a leader would run its own code inside the bundle. kept is what a completion does not run again.
func (v *Review) checkOwnRelays(b *sequence.Bundle, kept []Kept, steps []sequence.Step, results [][]engine.TxResult) error {
	if v.Version < protocol.V3 {
		return nil
	}
	type ran struct {
		*sequence.Step
		raw  []byte
		logs []*types.Log
		span int // the transactions of its bracket, or 1
	}
	own, _ := sequence.Own(steps)
	var rest []ran
	results = results[len(steps)-len(own):]
	for first, together := range sequence.Executions(own) {
		for i := first; i < first+len(together); i++ {
			for j, r := range results[i] {
				rest = append(rest, ran{&own[i], own[i].Transactions[j], r.Logs, len(together)})
			}
		}
	}
	var logs trail
	next := func() {
		logs.add(rest[0].Chain, v.Slot, rest[0].logs)
		rest = rest[1:]
	}
	for i, it := range b.Items {
		survives := false
		for _, k := range kept {
			if k.Item == i {
				logs.add(k.Chain, k.Slot, k.Logs)
				survives = true
			}
		}
		if !it.Relay() {
			transactionIsNext := len(rest) > 0 && (!rest[0].Relay || rest[0].Carrier)
			if !survives && transactionIsNext {
				for range rest[0].span {
					next()
				}
			}
			continue
		}
		for _, m := range relay.Pending(it.Chain, logs) {
			relayIsNext := len(rest) > 0 && rest[0].Relay && !rest[0].Carrier
			if !relayIsNext || rest[0].Chain != it.Chain || !relay.Delivers(rest[0].raw, rest[0].logs, m) {
				return fmt.Errorf("%w: item %d of bundle %s does not relay its next message, of chain %s with nonce %s", ErrBundle, i, steps[0].Bundle, m.Chain, m.Topics[3].Big())
			}
			next()
		}
	}
	if len(rest) > 0 {
		return fmt.Errorf("%w: transaction %s of bundle %s relays a message that the bundle has not sent", ErrBundle, crypto.Keccak256Hash(rest[0].raw), steps[0].Bundle)
	}
	return nil
}
