package bundlepool

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// OutcomeKind is the kind of an attempt's result.
type OutcomeKind uint8

const (
	// Retry: it did not fit, or a chain was not there; it is tried again until it expires,
	// or until it has run out of time too often: see Failure.Timeout.
	Retry OutcomeKind = iota + 1
	// Fail: a transaction could not be included or reverted.
	Fail
	// Execute: all of it is in the slot's agreed blocks.
	Execute
	// Wait: it was not tried, and its sender is to know why. That is no attempt, and does not cost it its place.
	Wait
)

// Outcome is the result of an attempt at a bundle. With Retry, Fail and Wait, Result.Failed
// has the reason; with Execute, Result.Slot and Result.Items say where its
// transactions are, with at least one item on each of its chains.
type Outcome struct {
	Kind   OutcomeKind
	Result BundleResult
}

// BundleResult is the result of executing a bundle in a slot. It executed if Failed is nil.
type BundleResult struct {
	Slot sequence.Slot
	// Items are the transactions in the order they ran. A relay step has one for each
	// message it executed, and a bracketed transaction has its carriers. After a failure they end with the one that failed, if it
	// got as far as the engine.
	Items  []ItemResult
	Failed *Failure
	// Estimate is set by the simulation of an intent.
	Estimate *Estimate
	// Work is set by that of a bundle: the gas of each item, with the search for its calls to other chains.
	Work map[int]uint64
	// Parts is set by it too: what the bundle pays on each chain.
	Parts []fees.Part
	// Budgets is set by a traced attempt: what the intent, or each item that calls other chains, has used of their limits.
	Budgets []client.ItemBudget
}

// ItemResult is the outcome of one transaction of a bundle.
type ItemResult struct {
	Item         int // index of the bundle's item
	Chain        sequence.ChainID
	TxHash       common.Hash
	BlockNumber  uint64
	Status       uint64 // as in a receipt: 1 succeeded, 0 reverted
	GasUsed      uint64
	Logs         []*types.Log // not kept by the pool
	ReturnData   []byte       // what it returned or reverted with; not kept by the pool
	Position     uint64       // in its block; of a simulation only
	Trace        []byte       // its calls, as JSON; of a simulation that asked for them only
	RevertReason string       // readable, empty if it did not revert
	// Abort is why it ran without its remote calls; only beside a Trace.
	Abort *sequence.Reason
}

// Failure says why a bundle did not execute.
type Failure struct {
	Item       int // index of the bundle's item, -1 if none is to blame
	Chain      sequence.ChainID
	TxHash     common.Hash // zero if no transaction was tried
	Reason     string      // one line; of a revert, the decoded reason
	ReturnData []byte      // what the transaction reverted with
	// Ran are the attempt's transactions, which were all rolled back. They are not stored.
	Ran []ItemResult
	// Timeout: the bundle itself took more time than there was. With Retry it counts, and
	// at the third time since the bundle was sent or last executed it is a Fail.
	Timeout bool
	// Blameless: the cause is not the bundle's, so with Retry it keeps its place. It is not stored.
	Blameless bool
}

// maxTimeouts is how often a bundle may run out of time before that is a failure.
const maxTimeouts = 3

// Done records the result of an attempt at a bundle. Retry and Fail need a pending
// bundle; Execute is accepted in every state and is idempotent. The third Retry with
// Failure.Timeout is taken as a Fail.
// Errors: ErrUnknownBundle, ErrNotPending, ErrBadOutcome.
func (p *Pool) Done(hash common.Hash, o Outcome) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, unreadable := p.store.findToChange(hash)
	if unreadable != nil {
		unreadable.postpone(func(r *record) {
			if err := p.recordOutcome(r, o); err != nil {
				p.log.Warn("Postponed outcome of a bundle was not taken", "bundle", hash, "err", err)
			}
		})
		return nil
	}
	if r == nil {
		return fmt.Errorf("%w %s", ErrUnknownBundle, hash)
	}
	return p.recordOutcome(r, o)
}

func (m *memory) recordOutcome(r *record, o Outcome) error {
	switch o.Kind {
	case Execute:
		return m.recordExecution(r, &o.Result)
	case Fail, Retry, Wait:
		return m.recordFailure(r, o)
	default:
		return fmt.Errorf("%w %s: kind %d", ErrBadOutcome, r.entry.Hash, o.Kind)
	}
}

// recordExecution makes a bundle executed, and safe if its blocks are settled already.
func (m *memory) recordExecution(r *record, res *BundleResult) error {
	hash := r.entry.Hash
	if err := checkExecuted(r.entry, res); err != nil {
		return err
	}
	if r.inBlocks() {
		if r.slot == res.Slot && sameTransactions(r.items, res.Items) {
			return nil
		}
		m.log.Warn("Bundle executed again before its blocks were reported as replaced", "bundle", hash, "slot", r.slot, "newSlot", res.Slot)
		r.keepRelays()
	}
	m.reserved.remove(r) // it is found there by its slot
	m.byBlock.remove(r)  // and there by its items
	m.unconfirm(res.Items)
	r.attempts++
	r.slot, r.items, r.failure = res.Slot, withoutData(res.Items), nil
	r.foundOn = nil
	r.putOff, r.timeouts, r.replacedOn, r.undoneAt, r.replacedBy = 0, 0, nil, 0, common.Hash{}
	if n, ok := r.entry.Name(); ok {
		// The leader may not know the bundle that waits here under the same replacement ID.
		if other := m.named[n]; other != nil && other != r && other.awaitsFirstExecution() {
			other.failure = &Failure{Item: -1, Reason: fmt.Sprintf("%s was executed in slot %d under the same replacement ID", hash, r.slot)}
			m.end(other, Failed)
		}
	}
	m.setState(r, Executed)
	m.settle(r)
	m.log.Debug("Bundle executed", "bundle", hash, "slot", r.slot, "attempts", r.attempts)
	return nil
}

// recordFailure ends a pending bundle, or puts it off.
func (m *memory) recordFailure(r *record, o Outcome) error {
	hash := r.entry.Hash
	if r.state != Pending {
		return fmt.Errorf("%w: %s is %s", ErrNotPending, hash, r.state)
	}
	if o.Result.Failed == nil {
		return fmt.Errorf("%w %s: a failure without a reason", ErrBadOutcome, hash)
	}
	if o.Kind == Wait {
		if r.failure == nil || r.failure.Reason != o.Result.Failed.Reason {
			m.touch(r)
			r.failure = o.Result.Failed.Shortened()
		}
		return nil
	}
	m.touch(r)
	r.attempts++
	r.failure = o.Result.Failed.Shortened()
	if o.Kind == Retry {
		if !r.failure.Blameless {
			r.putOff++
		}
		if r.failure.Timeout {
			r.timeouts++
		}
		if r.timeouts < maxTimeouts {
			return nil
		}
		r.failure.Reason += fmt.Sprintf(" (%d attempts ran out of time, there are no more; split its work)", r.timeouts)
	}
	m.end(r, Failed)
	m.log.Debug("Bundle failed", "bundle", hash, "slot", o.Result.Slot, "item", r.failure.Item, "chain", r.failure.Chain, "reason", r.failure.Reason)
	return nil
}

// checkExecuted says whether a result can be that of a whole bundle.
func checkExecuted(e *Entry, res *BundleResult) error {
	fail := func(format string, args ...any) error {
		return fmt.Errorf("%w %s: %s", ErrBadOutcome, e.Hash, fmt.Sprintf(format, args...))
	}
	if res.Failed != nil {
		return fail("executed with a failure")
	}
	blocks := map[sequence.ChainID]uint64{}
	ran := make([]bool, len(e.Transactions))
	for _, it := range res.Items {
		inRange := it.Item >= 0 && it.Item < len(e.Transactions)
		if !inRange || e.Bundle.Items[it.Item].Chain != it.Chain && !e.Bundle.Items[it.Item].Sync {
			return fail("no item %d on chain %s", it.Item, it.Chain)
		}
		if tx := e.Transactions[it.Item]; tx != nil && !e.own(&it) && !e.Bundle.Items[it.Item].Sync {
			return fail("item %d is transaction %s, not %s", it.Item, tx.Hash(), it.TxHash)
		}
		if n, ok := blocks[it.Chain]; ok && n != it.BlockNumber {
			return fail("in blocks %d and %d of chain %s", n, it.BlockNumber, it.Chain)
		}
		blocks[it.Chain] = it.BlockNumber
		ran[it.Item] = ran[it.Item] || e.own(&it)
	}
	for i, tx := range e.Transactions {
		if tx != nil && !ran[i] {
			return fail("executed without item %d", i)
		}
	}
	for _, it := range res.Items {
		if it.Status != types.ReceiptStatusSuccessful && !e.Bundle.Items[it.Item].MayRevert {
			return fail("executed although item %d reverted", it.Item)
		}
	}
	return nil
}

func sameTransactions(a, b []ItemResult) bool {
	return slices.EqualFunc(a, b, func(x, y ItemResult) bool {
		return x.Chain == y.Chain && x.TxHash == y.TxHash && x.BlockNumber == y.BlockNumber
	})
}

// withoutData copies results without what would fill the memory.
func withoutData(items []ItemResult) []ItemResult {
	out := slices.Clone(items)
	for i := range out {
		out[i].Logs, out[i].ReturnData = nil, nil
	}
	return out
}

const (
	maxReasonBytes     = 512
	maxReturnDataBytes = 1024
)

// Shortened returns a copy without what is too long to be kept. The failure may be nil.
func (f *Failure) Shortened() *Failure {
	if f == nil {
		return nil
	}
	c := *f
	c.Ran = withoutData(c.Ran)
	if len(c.Reason) > maxReasonBytes {
		c.Reason = c.Reason[:maxReasonBytes] + "…"
	}
	c.ReturnData = append([]byte(nil), c.ReturnData[:min(len(c.ReturnData), maxReturnDataBytes)]...)
	return &c
}
