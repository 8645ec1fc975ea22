package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/slowness"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Attempt runs bundles in the open blocks of a slot.
type Attempt struct {
	Slot    sequence.Slot
	Blocks  map[sequence.ChainID]*Block // all chains of the bundle must be among them
	Check   Checker
	Relayer Relayer       // nil: bundles with relay steps fail
	Refunds refund.Policy // nil: no gas is given back
	Version uint64        // of the protocol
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
	// RelayGas is the most that the operator pays for in Run, as relay.Policy.SenderGas. Zero: no limit.
	RelayGas uint64
	// Metered counts all that the bundle gives the fee recipients, which takes calls. Otherwise only priority fees count.
	Metered bool
	// SyncChains are those that a transaction may call. Enter, if set, first adds such a chain to Blocks and Room, if it can.
	SyncChains []sequence.ChainID
	Enter      func(ctx context.Context, chain sequence.ChainID) error

	// Results is set by Run: the results of the steps that it returned.
	Results [][]engine.TxResult
	// Parts is set by Run: what the bundle has needed and paid on each chain.
	Parts []fees.Part
	// Refusal is set by Run if the engine could not include a transaction, or the executor refused its message.
	Refusal error
	// Metrics receives the messages that are refused, and the relayer's balance. May be nil.
	Metrics Metrics

	used map[int]uint64 // gas of the last Run, by item
}

// execution is what a bundle has done in an attempt. What stops it is an error: an *outcome.Outcome, or else one of the blocks.
type execution struct {
	*Attempt
	bundle    *sequence.Bundle
	hash      common.Hash
	kept      []Kept
	hindrance error // stops a transaction that calls another chain
	wallet          // the zero value, unless a leader runs a wallet's transaction

	hurried func() bool         // see engine.Hurried; may be nil
	timeHad func() outcome.Time // nil unless it has a turn among a leader's bundles

	budgets   []client.ItemBudget // of a simulation
	work      fees.Work
	tipped    map[sequence.ChainID]outcome.Tip // by the operator, above the minimum
	unpaidGas map[int]uint64                   // gas that its blocks would not pay for, by item
	public    []common.Hash                    // its transactions that are in a pool
	relayed   int                              // how many messages relay steps have executed
	items     []bundlepool.ItemResult
	steps     []sequence.Step
	logs      trail
	mark      executor.Mark
	// points has a savepoint for each of the work's chains that it has entered. They stay open if the bundle is kept, like the
	// subblock's own: releasing one would cost a round trip, and the block's gas bounds what they hold.
	points []savepoint
}

type savepoint struct {
	chain sequence.ChainID
	engine.Savepoint
}

// wallet is what a leader knows of a wallet's transaction.
type wallet struct {
	measure           *fees.Measure          // may be nil
	sketched          *sketched              // nil unless it follows that measure's sketch
	ceiling           func(gas uint64) error // of its search
	abort             *synccall.Abort        // of an earlier search, after which it runs alone
	mustPay           bool                   // that search was binding
	reorged           bool                   // its funds may be on their way back
	broken            bool                   // its bracket has failed after a search that had succeeded
	stoppedByOperator bool                   // the operator's signer, engine or policy has stopped it
	unfunded          bool                   // the relayer has lacked the ether for one of its transactions
}

func (at *Attempt) begin(b *sequence.Bundle, kept []Kept) *execution {
	at.Results, at.Refusal, at.used = nil, nil, map[int]uint64{}
	return &execution{Attempt: at, bundle: b, hash: b.Hash(), kept: kept, hurried: at.OutOfTime, work: fees.Work{Chains: b.Chains()}, tipped: map[sequence.ChainID]outcome.Tip{}, unpaidGas: map[int]uint64{}}
}

// enter takes a savepoint on each of the work's chains that has none, unless their blocks must not be tied to each other.
// Those of half a bundle are tied already.
func (x *execution) enter(ctx context.Context, ties bool) error {
	for _, id := range x.work.Chains {
		if why := x.Blocks[id].AtRisk; why != nil && ties && len(x.work.Chains) > 1 {
			return outcome.New(outcome.Hindered, id, "%v", why)
		}
	}
	if x.sketched != nil { // its one call to each engine takes them
		return nil
	}
	for _, id := range x.work.Chains[len(x.points):] {
		point, err := x.Blocks[id].Session.Savepoint(ctx)
		if err != nil {
			return &ChainError{id, fmt.Errorf("taking a savepoint: %w", err)}
		}
		x.points = append(x.points, savepoint{id, point})
	}
	return nil
}

func (x *execution) undo(ctx context.Context) error {
	for _, point := range x.points {
		if err := x.Blocks[point.chain].Session.Rollback(ctx, point.Savepoint); err != nil {
			return &ChainError{point.chain, fmt.Errorf("rolling a bundle back: %w", err)}
		}
	}
	if len(x.points) == 0 { // it has not begun
		return nil
	}
	return x.Check.Rollback(x.mark)
}

// forEngine marks a call that runs a sender's code. That may take as long as its sender likes, so it says nothing about the client.
func (x *execution) forEngine(ctx context.Context) context.Context {
	return slowness.Excused(engine.Hurried(ctx, x.hurried))
}

// isOperatorsFault says that another leader, or this one a little later, could have run the work as it is.
func (x *execution) isOperatorsFault() bool {
	return x.stoppedByOperator || errors.Is(x.Refusal, engine.ErrCold)
}

// late stops a bundle whose time is over.
func (x *execution) late(item int, chain sequence.ChainID, before string) error {
	if x.OutOfTime == nil || !x.OutOfTime() {
		return nil
	}
	o := outcome.New(outcome.NoTime, chain, "the slot ended before %s", before)
	o.Item = item
	return o
}

// refusal is the cause for a transaction that its block has not taken. If that lacked room, the work's needs end with it.
func (x *execution) refusal(chain sequence.ChainID, tx *types.Transaction, why error) outcome.Cause {
	if engine.NoRoom(why) {
		x.work.Txs = append(x.work.Txs, fees.Tx{Chain: chain, Claim: room.Claim{}.With(tx, params.TxGas, false)})
		if !(outcome.Needs{Parts: fees.Price(&x.work, x.Room).Parts}).Outgrow(x.Room) {
			return outcome.NoRoom
		}
	}
	if engine.MayFitLater(why) || x.reorged && relays.LacksFunds(why) {
		return outcome.Deferred
	}
	return outcome.Failed
}

// tip is that of the operator's next transaction on a chain. Half a bundle has no budget, so it gets the least.
func (x *execution) tip(chain sequence.ChainID, next room.Claim) *big.Int {
	least := room.Books(x.Room).MinTip(chain)
	if x.Room == nil || len(x.kept) > 0 {
		return least
	}
	claim := x.measure.On(chain)
	if claim.Relays == 0 {
		claim = fees.Price(&x.work, x.Room).On(chain).Then(next)
	}
	tip := x.Room[chain].Tip(claim)
	if tip.Cmp(least) > 0 {
		x.tipped[chain] = outcome.Tip{PerGas: tip, For: claim}
	}
	return tip
}

// relayerOn reads the relayer's account.
func (x *execution) relayerOn(ctx context.Context, chain sequence.ChainID) (engine.Account, error) {
	account, err := x.Blocks[chain].Session.Account(ctx, x.Relayer.Address())
	if err != nil {
		return account, &ChainError{chain, fmt.Errorf("reading the relayer's account: %w", err)}
	} else if x.Metrics != nil {
		x.Metrics.RelayerBalance(chain, account.Balance)
	}
	return account, nil
}

// cannotTip says whether the relayer has lacked the ether for a full block's tip.
func (x *execution) cannotTip(chain sequence.ChainID, refusal error) bool {
	return relays.LacksFunds(refusal) && x.tipped[chain].PerGas != nil
}

// leading is the index of the transaction that a bundle follows, which is no item of it.
const leading = -1

// transaction runs one transaction of an item and checks the messages it executed.
func (x *execution) transaction(ctx context.Context, index int, it *sequence.BundleItem, raw []byte) error {
	r, err := x.execute(ctx, index, it, raw)
	if err != nil {
		return err
	}
	err = apply(x.Check, it.Chain, []engine.TxResult{r})
	if bad, ok := errors.AsType[*executor.MessageError](err); ok {
		if x.Metrics != nil {
			x.Metrics.MessageRefused(PlaceBundle, it.Chain, bad.Rule)
		}
		x.Refusal = err
		return outcome.New(causeOf(bad), it.Chain, "%v", err).At(index, r.Hash, r.ReturnData)
	} else if err != nil {
		return err
	}
	x.record(index, stepOf(it), r)
	return nil
}

// causeOf is Hindered if a message may be accepted later.
func causeOf(bad *executor.MessageError) outcome.Cause {
	if errors.Is(bad, executor.RuleHistory) || slices.Contains([]executor.Rule{executor.RuleOverdue, executor.RuleDoomed, executor.RuleLockbox}, bad.Rule) {
		return outcome.Hindered
	}
	return outcome.Failed
}

// execute runs one transaction of an item.
func (x *execution) execute(ctx context.Context, index int, it *sequence.BundleItem, raw []byte) (engine.TxResult, error) {
	id := it.Chain
	if err := x.late(index, id, "the bundle did"); err != nil {
		return engine.TxResult{}, err
	}
	r, err := x.metered(ctx, index, x.Blocks[id], x.roleOf(index, it, raw), raw)
	switch {
	case err != nil:
		return r, &ChainError{id, fmt.Errorf("executing a transaction of a bundle: %w", err)}
	case it.Relay() && x.cannotTip(id, r.Err):
		return r, outcome.TipTooHigh(id, x.tipped)
	case r.Err != nil:
		x.Refusal = r.Err
		x.unfunded = it.Relay() && relays.LacksFunds(r.Err)
		why := fmt.Sprintf("cannot be included: %v", r.Err)
		if index == leading {
			why = fmt.Sprintf("transaction %s, which it follows, %s", r.Hash, why)
		}
		return r, outcome.New(x.refusal(id, decoded(raw), r.Err), id, "%s", why).At(index, r.Hash, r.ReturnData)
	case !r.Succeeded() && !it.MayRevert:
		x.record(index, stepOf(it), r)
		return r, outcome.New(outcome.Failed, id, "reverted: %s", x.items[len(x.items)-1].RevertReason).At(index, r.Hash, r.ReturnData)
	}
	return r, nil
}

func (x *execution) roleOf(index int, it *sequence.BundleItem, raw []byte) fees.Role {
	switch hash := crypto.Keccak256Hash(raw); {
	case it.Relay():
		return fees.Operator
	case index == leading:
		return fees.Followed
	case hash == x.bundle.Terms.Followed() || slices.Contains(x.public, hash):
		return fees.Public
	}
	return fees.Own
}

// decoded returns an empty transaction for what is none.
func decoded(raw []byte) *types.Transaction {
	if tx := new(types.Transaction); tx.UnmarshalBinary(raw) == nil {
		return tx
	}
	return types.NewTx(&types.DynamicFeeTx{})
}

// metered runs a transaction, and adds it to the work if its block takes it.
func (x *execution) metered(ctx context.Context, index int, b *Block, role fees.Role, raw []byte) (res engine.TxResult, err error) {
	var before, after engine.Account
	metered := x.meters(b)
	if metered {
		if before, err = b.Session.Account(ctx, b.FeeRecipient); err != nil {
			return res, fmt.Errorf("reading the fee recipient's balance: %w", err)
		}
	}
	res, err = x.include(x.forEngine(ctx), index, b.Session, raw)
	x.used[index] += res.GasUsed
	if err != nil || res.Err != nil {
		return res, err
	}
	tx, err := fees.Ran(b.Chain, role, &res, b.Session.Header().BaseFee)
	if err == nil && metered {
		if after, err = b.Session.Account(ctx, b.FeeRecipient); err != nil {
			return res, fmt.Errorf("reading the fee recipient's balance: %w", err)
		}
		tx.Transfer = x.transferOf(&tx, new(big.Int).Sub(after.Balance, before.Balance))
	}
	x.work.Txs = append(x.work.Txs, tx)
	return res, err
}

func (x *execution) meters(b *Block) bool { return x.Metered && b.FeeRecipient != (common.Address{}) }

// transferOf is what the fee recipient has gained by a transaction, beside its tip.
func (x *execution) transferOf(tx *fees.Tx, gained *big.Int) *big.Int {
	transfer := new(big.Int).Sub(gained, tx.Tip)
	// A single transaction cannot pay the same ether twice, and any callee can have a vault pay out.
	if transfer.Sign() < 0 && (len(x.bundle.Items) == 1 || x.bundle.Intent() != nil) {
		return common.Big0
	}
	return transfer
}

// last is the transaction that has just run.
func (x *execution) last() *fees.Tx { return &x.work.Txs[len(x.work.Txs)-1] }

// include runs a transaction, with the rebate if it is the first.
func (x *execution) include(ctx context.Context, index int, s engine.Session, raw []byte) (engine.TxResult, error) {
	if index == 0 && x.work.Rebate > 0 {
		return s.Refund(ctx, raw, x.work.Rebate, false)
	}
	if !x.Obliged {
		return s.Include(ctx, raw)
	}
	res, err := s.Execute(ctx, [][]byte{raw}, false)
	if err != nil || len(res) != 1 {
		return engine.TxResult{}, cmp.Or(err, fmt.Errorf("the engine gave %d results for one transaction", len(res)))
	}
	// Engines differ in whether they state it here, and all operators must make the same bill.
	res[0].RollupFee = fees.PricesOf(s).Rollup(types.NewRollupCostData(raw), res[0].GasUsed)
	return res[0], nil
}

// stepOf is a step of an item, without its transaction.
func stepOf(it *sequence.BundleItem) sequence.Step {
	return sequence.Step{Chain: it.Chain, Relay: it.Relay(), MayRevert: it.MayRevert, Sync: it.Sync}
}

// record adds the step of a transaction that has run, and its result for the sender.
func (x *execution) record(index int, step sequence.Step, r engine.TxResult) {
	step.Transactions, step.Bundle, step.Expiry = [][]byte{r.Raw}, x.hash, x.bundle.Expiry
	if len(x.steps)+len(x.kept) == 0 { // only the first step has them, which may be in an earlier block
		step.Terms = x.bundle.Terms
	}
	x.steps, x.Results = append(x.steps, step), append(x.Results, []engine.TxResult{r})
	if index == leading {
		return
	}
	item := bundlepool.ItemResult{
		Item: index, Chain: step.Chain, TxHash: r.Hash, BlockNumber: x.Blocks[step.Chain].Session.Header().Number,
		Status: r.Status, GasUsed: r.GasUsed, Logs: r.Logs, ReturnData: r.ReturnData, Trace: r.Trace,
	}
	if !r.Succeeded() {
		item.RevertReason = whyReverted(&r)
		if reason, known := intent.Explain(r.ReturnData); known && step.Sync {
			item.RevertReason = reason
		}
	}
	x.items = append(x.items, item)
	x.logs.add(step.Chain, x.Slot, r.Logs)
}

// whyReverted says in one line why an included transaction has failed.
func whyReverted(r *engine.TxResult) string {
	tx := new(types.Transaction)
	if len(r.ReturnData) > 0 || tx.UnmarshalBinary(r.Raw) != nil {
		return bundlepool.RevertReason(r.ReturnData)
	}
	switch used := r.GasUsed + *cmp.Or(r.GasRefund, new(uint64)); {
	case strings.Contains(r.Halt, "out of gas"):
		return fmt.Sprintf("out of gas: its limit is %d", tx.Gas())
	case r.Halt != "":
		return r.Halt
	case used >= tx.Gas()-tx.Gas()/16:
		// A caller keeps a 64th of its gas. So a proxy or the messenger reverts, without data, if its callee runs out.
		return fmt.Sprintf("probably out of gas in an inner call: it used %d of %d, and gave no reason", used, tx.Gas())
	}
	return bundlepool.RevertReason(nil)
}
