package builder

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Attempt runs bundles in the open blocks of a slot.
type Attempt struct {
	Slot    sequence.Slot
	Blocks  map[sequence.ChainID]*Block // all chains of the bundle must be among them
	Check   Checker
	Relayer Relayer       // nil: bundles with relay steps fail
	Refunds refund.Policy // nil: no gas is given back
	// OutOfTime, if set, ends a bundle between two transactions. A transaction cannot be
	// interrupted without losing the session, and with it the slot.
	OutOfTime func() bool
	// Leading is the transaction that the bundle follows, which runs before it. nil: the block has it, or there is none.
	Leading *engine.Found
	// Fair says that a bundle has enough time. If it runs out of time, the bundle is to blame.
	Fair bool
	// Obliged says that the operator has not chosen the bundle: its own limits for blocks do not apply.
	Obliged bool
	// Room has the books of the bundle's chains. nil: it may take any room, and no tips are asked or paid.
	Room map[sequence.ChainID]*room.Book
	// Metered counts all that the bundle gives the fee recipients, which takes calls. Otherwise only priority fees count.
	Metered bool
	// SyncChains are those that a transaction may call. Enter, if set, first adds such a chain to Blocks and Room, if it can.
	SyncChains []sequence.ChainID
	Enter      func(ctx context.Context, chain sequence.ChainID) error

	// Results is set by Run: the results of the steps that it returned.
	Results [][]engine.TxResult
	// Refusal is set by Run if the engine could not include a transaction, or the executor refused its message.
	Refusal error
	// Metrics receives the messages that are refused, and the relayer's balance. May be nil.
	Metrics Metrics

	budget    *budget.Budget       // into which the steps have to fit; may be nil
	subsidize func(*attempt) error // may be nil
	hindrance error                // is the failure of a transaction that calls another chain
	trial     bool                 // Run takes back a bundle that was executed too
	used      map[int]uint64       // gas of the last Run, by item
	vain      map[int]uint64       // of that, what its blocks would not pay for
	bill      *bill                // of the last Run
	crowded   bool                 // the last Run had no room
	overdue   bool                 // or no time
	absent    bool                 // or lacked a chain that it called
	hindered  bool                 // see noteHindered
}

// Kept is a transaction of a bundle that is in an agreed block already, because the bundle was executed
// before and only some of its blocks were replaced.
type Kept struct {
	bundlepool.ItemResult               // with its logs
	Slot                  sequence.Slot // of its block
}

// attempt is one run of a bundle.
type attempt struct {
	*Attempt
	kept    []Kept
	points  []point
	tipped  big.Int       // to the relayer, through the router
	public  []common.Hash // transactions that the blocks can have without the bundle
	fees    []fees.Paid   // of the steps
	rebate  uint64        // for the first transaction, in wei
	relayed int           // how many messages relay steps have executed
	items   []bundlepool.ItemResult
	steps   []sequence.Step
	results [][]engine.TxResult // of the steps
	logs    []relay.Log         // of all its transactions
}

// Run executes a bundle, in order. If an item cannot be included, reverts or executes an invalid message, the
// whole bundle is rolled back on all its chains, and the outcome names the item and the reason. An error is
// about the blocks and not about the bundle: they cannot be completed any more.
//
// kept has the bundle's transactions that are in agreed blocks already, in their order. Run does not execute
// them again, and completes the bundle.
func (at *Attempt) Run(ctx context.Context, b *sequence.Bundle, kept []Kept) (*bundlepool.Outcome, []sequence.Step, error) {
	a := &attempt{Attempt: at, kept: kept}
	if at.Refunds == nil {
		at.Refunds = refund.Off{}
	}
	at.Results, at.Refusal = nil, nil
	at.used, at.vain, at.bill = map[int]uint64{}, map[int]uint64{}, newBill(b)
	at.crowded, at.overdue, at.absent = false, false, false
	if len(kept) == 0 {
		if f := a.admit(b); f != nil {
			return f.outcome(at.Slot, nil), nil, nil
		}
	}
	a.findPublic(ctx, b)
	err := a.savepoints(ctx, b.Chains()...)
	if err != nil {
		return nil, nil, err
	}
	mark := at.Check.Mark()
	if len(kept) == 0 {
		if err = a.lead(ctx, b); err == nil {
			err = a.conditions(ctx, b)
		}
	}
	if err == nil {
		err = a.runItems(ctx, b)
	}
	if err == nil {
		err = a.settle(b)
	}
	if err == nil {
		err = a.finish(b)
	}
	if err == nil {
		if at.trial {
			err = a.undo(ctx, mark)
		}
		return &bundlepool.Outcome{Kind: bundlepool.Execute, Result: bundlepool.BundleResult{Slot: at.Slot, Items: a.items}}, a.steps, err
	}
	if errors.Is(err, keys.ErrAway) { // its text names hosts
		err = blameless(bundlepool.Failure{Item: -1, Reason: "the remote signer of this operator's relayer does not sign"})
	}
	failed, ok := errors.AsType[*failure](err)
	if !ok {
		return nil, nil, err
	}
	if err := a.undo(ctx, mark); err != nil {
		return nil, nil, err
	}
	if len(kept) > 0 {
		failed.Reason += fmt.Sprintf(" (%d transactions of the bundle remain in earlier blocks, the others were replaced)", len(kept))
	}
	return failed.outcome(at.Slot, a.items), nil, nil
}

// Work returns the gas of the last Run, by item.
func (at *Attempt) Work() map[int]uint64 { return at.used }

func (a *attempt) undo(ctx context.Context, mark executor.Mark) error {
	for _, p := range a.points {
		if err := p.block.Session.Rollback(ctx, p.savepoint); err != nil {
			return &ChainError{p.block.Chain, fmt.Errorf("rolling a bundle back: %w", err)}
		}
	}
	return a.Check.Rollback(mark)
}

// admit says why a bundle has to wait, before the engines have any work with it. It sets the rebate.
func (a *attempt) admit(b *sequence.Bundle) *failure {
	var err error
	if a.rebate, err = a.Refunds.Rebate(b.Terms); err != nil {
		return blameless(bundlepool.Failure{Item: -1, Reason: err.Error()})
	}
	return a.atRisk(b.Chains())
}

// atRisk says why some chains' blocks must not be tied to each other.
func (a *attempt) atRisk(chains []sequence.ChainID) *failure {
	if len(chains) > 1 {
		for _, id := range chains {
			if why := a.Blocks[id].AtRisk; why != nil {
				return blameless(bundlepool.Failure{Item: -1, Chain: id, Reason: why.Error()})
			}
		}
	}
	return nil
}

// settle says whether the bundle has paid for its rebate.
func (a *attempt) settle(b *sequence.Bundle) error {
	if a.rebate == 0 {
		return nil
	}
	err := refund.Settle(a.Refunds, b, a.steps, a.results, func(id sequence.ChainID) *big.Int { return a.Blocks[id].Session.Header().BaseFee })
	if errors.Is(err, refund.ErrUnpaid) {
		return &failure{Failure: bundlepool.Failure{Item: -1, Reason: err.Error()}}
	}
	return err
}

// finish keeps a bundle that was executed, if its steps fit. Only now is the size of its relays known.
func (a *attempt) finish(b *sequence.Bundle) error {
	hash := b.Hash()
	for i := range a.steps {
		a.steps[i].Bundle, a.steps[i].Expiry = hash, b.Expiry
	}
	if len(a.steps) > 0 && len(a.kept) == 0 { // otherwise an earlier block has the first step, with the terms
		a.steps[0].Terms = b.Terms
	}
	if a.budget != nil && !a.budget.Fits(a.steps...) {
		return blameless(bundlepool.Failure{Item: -1, Reason: "the subblock had no room left for the bundle"})
	}
	if err := a.payForRoom(); err != nil {
		return err
	}
	if a.subsidize != nil {
		if err := a.subsidize(a); err != nil {
			return err
		}
	}
	if a.trial {
		return nil
	}
	for _, p := range a.bill.parts {
		if book := a.Room[p.chain]; book != nil {
			book.Take(p.Claim)
		}
	}
	a.Results = a.results
	return nil
}

// point is a savepoint on one of a bundle's chains. Those of a bundle that is kept stay open until the block is sealed, like
// the subblock's own: releasing one would cost a round trip, and the block's gas bounds what they hold.
type point struct {
	block     *Block
	savepoint engine.Savepoint
}

func (a *attempt) savepoints(ctx context.Context, chains ...sequence.ChainID) error {
	for _, id := range chains {
		b := a.Blocks[id]
		sp, err := b.Session.Savepoint(ctx)
		if err != nil {
			return &ChainError{id, fmt.Errorf("taking a savepoint: %w", err)}
		}
		a.points = append(a.points, point{b, sp})
	}
	return nil
}

// failure says why a bundle has failed. The slot goes on.
type failure struct {
	bundlepool.Failure
	retry bool // the bundle may succeed in another slot
}

// blameless is the failure of a bundle that keeps its place.
func blameless(f bundlepool.Failure) *failure {
	f.Blameless = true
	return &failure{f, true}
}

// late is the failure of a bundle whose time is over, nil if there is some left.
func (a *attempt) late(item int, chain sequence.ChainID, before string) error {
	if a.OutOfTime == nil || !a.OutOfTime() {
		return nil
	}
	a.overdue = true
	return &failure{bundlepool.Failure{Item: item, Chain: chain, Reason: "the slot ended before " + before, Timeout: a.Fair}, true}
}

func (f *failure) Error() string { return f.Reason }

func (f *failure) outcome(slot sequence.Slot, items []bundlepool.ItemResult) *bundlepool.Outcome {
	f.Ran = items
	o := &bundlepool.Outcome{Kind: bundlepool.Fail, Result: bundlepool.BundleResult{Slot: slot, Items: items, Failed: &f.Failure}}
	if f.retry {
		o.Kind = bundlepool.Retry
	}
	return o
}

// ErrNoRelayer is why relay steps fail at an operator without a relayer.
var ErrNoRelayer = errors.New("this operator has no relayer key: send the relay as a signed transaction")

// maxRelays is how many messages the relay steps of a bundle may execute. The operator's relayer pays for
// their gas.
const maxRelays = 16

// conditions checks the bundle's conditions. If one is not true, it may be in another slot, until the bundle
// expires.
func (a *attempt) conditions(ctx context.Context, b *sequence.Bundle) error {
	if b.Terms == nil {
		return nil
	}
	for i := range b.Terms.Conditions {
		c := &b.Terms.Conditions[i]
		if err := a.late(-1, c.Chain, "the bundle's conditions were checked"); err != nil {
			return err
		}
		err := a.Blocks[c.Chain].Session.Check(ctx, c.Conditional())
		if errors.Is(err, engine.ErrCondition) {
			return &failure{bundlepool.Failure{Item: -1, Chain: c.Chain, Reason: fmt.Sprintf("condition %d does not hold: %v", i, err)}, true}
		}
		if err != nil {
			return &ChainError{c.Chain, fmt.Errorf("checking a condition of a bundle: %w", err)}
		}
	}
	return nil
}

func (a *attempt) runItems(ctx context.Context, b *sequence.Bundle) (err error) {
	if in := b.Intent(); in != nil {
		return a.intent(ctx, in)
	}
	if torn(b, a.kept) {
		return waits(0, tornApart)
	}
	for i := 0; i < len(b.Items) && err == nil; i++ {
		if err = a.item(ctx, i, &b.Items[i]); err == nil {
			err = a.emitted(b, i)
		}
	}
	return err
}

// item runs one item of the bundle.
func (a *attempt) item(ctx context.Context, index int, it *sequence.BundleItem) error {
	kept := a.keep(index)
	if !it.Relay() {
		if kept > 0 {
			return nil
		}
		if it.Sync {
			return a.bracket(ctx, index, it)
		}
		return a.transaction(ctx, index, it, it.Transaction)
	}
	fail := func(format string, args ...any) error {
		return &failure{Failure: bundlepool.Failure{Item: index, Chain: it.Chain, Reason: fmt.Sprintf(format, args...)}}
	}
	if a.Relayer == nil {
		return fail("%v", ErrNoRelayer)
	}
	waiting := relay.Pending(it.Chain, a.logs)
	if len(waiting)+kept == 0 {
		return fail("nothing to relay: no transaction before it sent a message to chain %s", it.Chain)
	}
	for _, m := range waiting {
		if a.relayed++; a.relayed > maxRelays {
			return fail("more than %d messages to relay in one bundle", maxRelays)
		}
		session := a.Blocks[it.Chain].Session
		account, err := session.Account(ctx, a.Relayer.Address())
		if err != nil {
			return &ChainError{it.Chain, fmt.Errorf("reading the relayer's account: %w", err)}
		}
		if a.Metrics != nil {
			a.Metrics.RelayerBalance(it.Chain, account.Balance)
		}
		raw, _, err := signRelay(a.Relayer, a.Blocks[it.Chain], account.Nonce, m, func(tx *types.Transaction) *big.Int {
			return a.tip(it.Chain, a.bill.on(it.Chain).With(tx, tx.Gas(), true))
		})
		if errors.Is(err, keys.ErrAway) {
			return err
		} else if err != nil {
			return fail("%v", err)
		}
		if err := a.transaction(ctx, index, it, raw); err != nil {
			return err
		}
	}
	return nil
}

// emitted checks the logs that are required of an item, which is the last one that has run.
func (a *attempt) emitted(b *sequence.Bundle, index int) error {
	ran := &a.items[len(a.items)-1]
	if first := slices.IndexFunc(a.items, func(it bundlepool.ItemResult) bool { return it.Item == index }); b.Items[index].Sync && first < len(a.items)-1 {
		ran = &a.items[first+sequence.BracketUser]
	}
	if err := b.Terms.CheckEmitted(index, ran.Logs); err != nil {
		return &failure{Failure: bundlepool.Failure{Item: index, Chain: ran.Chain, TxHash: ran.TxHash, Reason: err.Error()}}
	}
	return nil
}

// keep adds the item's transactions that are in agreed blocks already, and returns how many there are.
func (a *attempt) keep(index int) int {
	n := 0
	for _, k := range a.kept {
		if k.Item == index {
			a.add(k.ItemResult, k.Slot)
			n++
		}
	}
	return n
}

// add records a transaction of the bundle that is in the block of a slot.
func (a *attempt) add(item bundlepool.ItemResult, slot sequence.Slot) {
	a.items = append(a.items, item)
	for _, l := range item.Logs {
		a.logs = append(a.logs, relay.Log{Chain: item.Chain, Slot: slot, Log: l})
	}
}
