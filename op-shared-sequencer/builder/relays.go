package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Relayed counts the messages that plain transactions sent to chains of the slot, by their fate there. Executed and Reverted
// also count the attempts at messages of earlier slots.
type Relayed struct {
	Executed int
	Reverted int // the relay reverted, and is not in the block
	Refused  int // by the policy
	Budget   int // the slot's gas for relays, or the sender's, was used up
	Late     int // there was no time left in the slot, no gas in the block, or no room in the subblock
	Unfunded int // the relayer could not pay for it
}

// Add adds other counts.
func (c *Relayed) Add(o Relayed) {
	c.Executed += o.Executed
	c.Reverted += o.Reverted
	c.Refused += o.Refused
	c.Budget += o.Budget
	c.Late += o.Late
	c.Unfunded += o.Unfunded
}

// spending is the gas that relays have used in a slot, over all its subblocks.
type spending struct {
	slot     sequence.Slot
	gas      uint64
	bySender map[common.Address]uint64
	retried  bool // a message that has failed before
	// A bundle did not fit into the slot's budget, or its sender's.
	refusedAll bool
	refused    map[common.Address]bool
}

func (b *Builder) spendingIn(slot sequence.Slot) *spending {
	if b.spent == nil || b.spent.slot != slot {
		b.spent = &spending{slot: slot, bySender: map[common.Address]uint64{}, refused: map[common.Address]bool{}}
	}
	return b.spent
}

// relaying is what a run has found out about relays.
type relaying struct {
	due, retries []*backlog.Message // that are not dealt with yet
	crowded      []*backlog.Message // due ones that had no room before the fills
	// hindered has what keeps further relays out of the subblock, so that it is not found out again for each.
	hindered map[hindrance]backlog.Reason
	sources  map[sequence.ChainID]*relaySource
}

// hindrance has one field set.
type hindrance struct {
	from, to sequence.ChainID
	sender   common.Address
}

// relaySource says which messages of a chain's earlier blocks may be relayed.
type relaySource struct {
	stands bool
	head   uint64
	// reserved are transactions of bundles that may have to be completed, with their own relays.
	reserved []common.Hash
}

// relayOutcome is what came of an attempt at a message.
type relayOutcome struct {
	result *engine.TxResult // nil: it is not in the block
	failed bool             // by its own fault
	why    backlog.Reason   // unless it has reverted
	ran    bool             // the attempt took the engine's time
}

func (r *run) relaysPlain() bool { return r.Relayer != nil && r.Relays.Plain() }

// relayBeforeFills executes messages of earlier slots, for a short time. Behind the fills, a chain with full blocks would never
// have room for one. The rules let only bundles stand before fills, so each chain's relays become the head of its fill, and
// the executor takes them there.
func (r *run) relayBeforeFills(ctx context.Context) (map[sequence.ChainID][]engine.TxResult, error) {
	relayed := map[sequence.ChainID][]engine.TxResult{}
	if !r.relaysPlain() {
		return relayed, nil
	}
	start := r.Clock.Now()
	defer func() { r.order.Relays += r.Clock.Since(start) }()
	r.relaying = relaying{hindered: map[hindrance]backlog.Reason{}, sources: map[sequence.ChainID]*relaySource{}}
	r.relaying.due, r.relaying.retries = r.Backlog.Due(r.Slot)
	mark := r.Check.Mark()
	if err := r.relayBacklog(ctx, start.Add(r.Times.MinFill/2), func(chain sequence.ChainID, res engine.TxResult) {
		r.Budget.Spend(relayStep(chain, res.Raw))
		relayed[chain] = append(relayed[chain], res)
	}); err != nil || len(relayed) == 0 {
		return relayed, err
	}
	return relayed, r.Check.Rollback(mark)
}

// relays is the kind sequence.RelayStep.
type relays struct{ plain }

// build executes the messages that plain transactions have sent to other chains of the slot, in the order in which they were
// sent, and then more of the backlog. Relays may send further messages, which are relayed, too. A relay that fails leaves no
// trace. A late slot still has as long for them as for bundles.
func (relays) build(ctx context.Context, r *run, _ sequence.Place) error {
	if !r.relaysPlain() {
		return nil
	}
	start := r.Clock.Now()
	defer func() { r.order.Relays += r.Clock.Since(start) }()
	until := start.Add(max(r.Times.Cut.Sub(start), r.Times.MinFill/2))
	maps.DeleteFunc(r.relaying.hindered, func(_ hindrance, why backlog.Reason) bool { return why == backlog.NoRoom })
	r.relaying.due, r.relaying.crowded = append(r.relaying.crowded, r.relaying.due...), nil
	if err := r.relaySent(ctx, until); err != nil {
		return err
	}
	if err := r.relayBacklog(ctx, r.Times.Cut, r.addRelay); err != nil {
		return err
	}
	for _, m := range r.relaying.due {
		if r.blocks[m.Dest] != nil {
			r.Backlog.Waits(m, backlog.NoRoom)
		}
	}
	return r.relaySent(ctx, until)
}

func relayStep(chain sequence.ChainID, raw []byte) sequence.Step {
	return sequence.Step{Chain: chain, Transactions: [][]byte{raw}}
}

func (r *run) addRelay(chain sequence.ChainID, res engine.TxResult) {
	results := []engine.TxResult{res}
	r.add([][]engine.TxResult{results}, relayStep(chain, res.Raw))
	r.recordSent(chain, results)
}

// relaySent tries the messages of the subblock. The backlog finds those that it leaves.
func (r *run) relaySent(ctx context.Context, until time.Time) error {
	for len(r.sent) > 0 && !r.Failsafe() {
		m := r.sent[0]
		r.sent = r.sent[1:]
		dest, _ := relay.Destination(m.Log)
		to, from := r.blocks[dest], r.blocks[m.Chain]
		if to == nil || to == from || to.L1Origin != from.L1Origin { // for the reason in Block.L1Origin
			continue
		}
		if !r.Relays.Takes(m.Log) || from.AtRisk != nil {
			r.order.Relayed.Refused++
			continue
		}
		if !r.Clock.Now().Before(until) {
			r.order.Relayed.Late++
			continue
		}
		o, err := r.relayOne(ctx, to, m)
		switch {
		case err != nil:
			return err
		case o.result != nil:
			r.addRelay(dest, *o.result)
		case o.why == backlog.Budget:
			r.order.Relayed.Budget++
		case o.why == backlog.Unfunded:
			r.order.Relayed.Unfunded++
		case o.why == backlog.NoRoom:
			r.order.Relayed.Late++
		case o.why == backlog.Withheld:
			r.order.Relayed.Refused++
		}
	}
	return nil
}

// relayBacklog tries messages of earlier slots until a time. Of those that have failed before, it tries one in a slot, after
// the others.
func (r *run) relayBacklog(ctx context.Context, until time.Time, keep func(sequence.ChainID, engine.TxResult)) error {
	spent := r.spendingIn(r.Slot)
	for r.Clock.Now().Before(until) {
		list := &r.relaying.due
		retry := len(*list) == 0
		if retry {
			list = &r.relaying.retries
		}
		if len(*list) == 0 || retry && spent.retried {
			break
		}
		m := (*list)[0]
		*list = (*list)[1:]
		o, err := r.relayWaiting(ctx, m)
		if err != nil {
			return err
		}
		spent.retried = spent.retried || retry && o.ran
		switch {
		case o.result != nil:
			keep(m.Dest, *o.result)
			r.Backlog.Tried(m, r.Slot, false)
		case o.failed:
			r.Backlog.Tried(m, r.Slot, true)
			if o.why != "" {
				r.Backlog.Waits(m, o.why)
			}
		case o.ran:
			r.Backlog.Postpone(m, r.Slot, o.why)
		case o.why != "":
			r.Backlog.Waits(m, o.why)
			if o.why == backlog.NoRoom && !retry {
				r.relaying.crowded = append(r.relaying.crowded, m)
			}
		}
	}
	return nil
}

// relayWaiting tries a message of the backlog, if an L1 reorg that takes it back would take the open block too.
func (r *run) relayWaiting(ctx context.Context, m *backlog.Message) (relayOutcome, error) {
	to := r.blocks[m.Dest]
	switch {
	case to == nil:
		return relayOutcome{}, nil
	case r.Failsafe():
		return relayOutcome{why: backlog.Failsafe}, nil
	case to.L1Origin.Number < m.Origin:
		return relayOutcome{why: backlog.NoBlock}, nil
	}
	if from := r.relaySource(ctx, m.Chain); !from.stands || m.BlockNumber > from.head || slices.Contains(from.reserved, m.TxHash) {
		return relayOutcome{why: backlog.Withheld}, nil
	}
	if why := r.hindered(to, m.Log); why != "" {
		return relayOutcome{why: why}, nil
	}
	// The backlog lags: another leader, or anybody else, may have relayed it.
	err := to.Session.Check(ctx, &types.TransactionConditional{KnownAccounts: types.KnownAccounts{
		predeploys.L2toL2CrossDomainMessengerAddr: {StorageSlots: map[common.Hash]common.Hash{relay.ExecutedSlot(m.Log): {}}},
	}})
	if errors.Is(err, engine.ErrCondition) {
		return relayOutcome{why: backlog.Unagreed, ran: true}, nil
	}
	if err != nil {
		return relayOutcome{}, &ChainError{to.Chain, fmt.Errorf("asking whether a message of chain %s is executed: %w", m.Chain, err)}
	}
	return r.relayOne(ctx, to, m.Log)
}

func (r *run) relaySource(ctx context.Context, chain sequence.ChainID) *relaySource {
	s := r.relaying.sources[chain]
	if s == nil {
		s = &relaySource{stands: true, head: math.MaxUint64, reserved: r.Bundles.Reserved(chain, r.Slot)}
		if r.Stands != nil {
			s.head, s.stands = r.Stands(ctx, chain, r.list)
		}
		r.relaying.sources[chain] = s
	}
	return s
}

// hindered says why an attempt at a message would be in vain, "" if that is not known.
func (r *run) hindered(to *Block, m relay.Log) backlog.Reason {
	known := r.relaying.hindered
	bySender := known[hindrance{sender: relay.Sender(m.Log)}]
	return cmp.Or(known[hindrance{to: to.Chain}], known[hindrance{from: m.Chain}], bySender)
}

// relayOne tries to execute a message within the budgets. After a success the session and the executor have it.
func (r *run) relayOne(ctx context.Context, to *Block, m relay.Log) (relayOutcome, error) {
	if why := r.hindered(to, m); why != "" {
		return relayOutcome{why: why}, nil
	}
	if err := r.readRoom(ctx, to.Chain); err != nil {
		return relayOutcome{}, err
	}
	o, err := r.executeRelay(ctx, to, m)
	if err != nil {
		return o, &ChainError{to.Chain, fmt.Errorf("relaying a message of chain %s: %w", m.Chain, err)}
	}
	if o.result != nil {
		r.order.Relayed.Executed++
	} else if o.failed && o.why == "" {
		r.order.Relayed.Reverted++
	}
	return o, nil
}

func (r *run) executeRelay(ctx context.Context, to *Block, m relay.Log) (none relayOutcome, err error) {
	account, err := to.Session.Account(ctx, r.Relayer.Address())
	if err != nil {
		return none, err
	}
	r.Metrics.RelayerBalance(to.Chain, account.Balance)
	book := r.books[to.Chain]
	raw, tx, err := signRelay(r.Relayer, to, account.Nonce, m, func(tx *types.Transaction) *big.Int {
		if book.OwesRelay() {
			return book.MinTip()
		}
		return book.Tip(room.Claim{}.With(tx, tx.Gas(), true))
	})
	if errors.Is(err, keys.ErrAway) {
		return r.hinder(hindrance{to: to.Chain}, backlog.Unsigned), nil
	} else if err != nil {
		r.Log.Warn("A message cannot be relayed", "from", m.Chain, "to", to.Chain, "slot", r.Slot, "err", err)
		return relayOutcome{failed: true}, nil
	}
	spent, sender := r.spendingIn(r.Slot), relay.Sender(m.Log)
	if o := r.overBudget(to, sender, tx.Gas()); o.why != "" {
		return o, nil
	}
	if claim := (room.Claim{}).With(tx, tx.Gas(), true); !book.Fits(room.Claim{Size: room.Size{room.Gas: claim.Peak, room.DA: 1}}) {
		return r.hinder(hindrance{to: to.Chain}, backlog.NoRoom), nil
	} else if !book.Fits(claim) || !r.Budget.Fits(relayStep(to.Chain, raw)) { // a shorter one may fit
		return relayOutcome{why: backlog.NoRoom}, nil
	}
	point, err := to.Session.Savepoint(ctx)
	if err != nil {
		return none, err
	}
	included, err := to.Session.Include(ctx, raw)
	if err != nil {
		return none, err
	}
	o, gas, err := r.keepRelay(ctx, to, m, &included, tx.GasTipCap().Cmp(book.MinTip()) > 0)
	if err != nil {
		return none, err
	}
	o.ran = o.ran || o.why != backlog.NoRoom
	spent.gas += gas
	spent.bySender[sender] += gas
	if o.result == nil {
		return o, to.Session.Rollback(ctx, point)
	}
	return o, to.Session.Release(ctx, point)
}

// overBudget has a reason if the budgets do not have so much gas.
func (r *run) overBudget(to *Block, sender common.Address, gas uint64) relayOutcome {
	switch spent := r.spendingIn(r.Slot); {
	case gas > min(r.Relays.SlotGas, r.Relays.SenderGas): // no slot will do, and the sender's smaller messages go on
		return relayOutcome{why: backlog.Budget, ran: true}
	case spent.gas+gas > r.Relays.SlotGas:
		return r.hinder(hindrance{to: to.Chain}, backlog.Budget)
	case spent.bySender[sender]+gas > r.Relays.SenderGas:
		return r.hinder(hindrance{sender: sender}, backlog.Budget)
	}
	return relayOutcome{}
}

// keepRelay decides about a relay that has run, and returns what it takes from the budgets. One that is not kept has only cost time.
// dear: it tips more than the minimum, which it need not as the first of a later block.
func (r *run) keepRelay(ctx context.Context, to *Block, m relay.Log, res *engine.TxResult, dear bool) (o relayOutcome, gas uint64, _ error) {
	if dear && lacksFunds(res.Err) {
		return r.hinder(hindrance{to: to.Chain}, backlog.NoRoom), 0, nil
	}
	if !res.Succeeded() {
		o = r.whyNotRelayed(ctx, to, m, res.Err, nil)
		o.ran = true
		return o, res.GasUsed, nil
	}
	fee, err := fees.Of(res, to.Session.Header().BaseFee)
	if err != nil {
		return o, 0, err
	}
	book := r.books[to.Chain]
	gas = asGas(fee.Gas, fee.Total, to, book)
	switch never := gas > min(r.Relays.SlotGas, r.Relays.SenderGas); {
	case never && dear:
		return r.hinder(hindrance{to: to.Chain}, backlog.NoRoom), res.GasUsed, nil
	case never: // only a run shows whether fees have fallen, so it backs off
		return relayOutcome{failed: true, why: backlog.Budget}, res.GasUsed, nil
	}
	if o = r.overBudget(to, relay.Sender(m.Log), gas); o.why != "" {
		return o, res.GasUsed, nil
	}
	err = r.Check.Apply(to.Chain, []executor.Tx{executor.NewTx(fee.Tx, res.Logs)})
	if refused, ok := errors.AsType[*executor.MessageError](err); ok {
		return r.whyNotRelayed(ctx, to, m, nil, refused), res.GasUsed, nil
	}
	book.TakeRelay(room.Claim{}.With(fee.Tx, fee.Gas, true))
	return relayOutcome{result: res}, gas, err
}

// whyNotRelayed judges a relay that the engine has left out, that the executor has refused, or else that has reverted.
func (r *run) whyNotRelayed(ctx context.Context, to *Block, m relay.Log, leftOut error, refused *executor.MessageError) relayOutcome {
	l := r.Log.With("from", m.Chain, "to", to.Chain, "slot", r.Slot)
	switch {
	case engine.BlockFull(leftOut):
		return r.hinder(hindrance{to: to.Chain}, backlog.NoRoom)
	case engine.MayFitLater(leftOut):
		return relayOutcome{why: backlog.NoRoom}
	case lacksFunds(leftOut):
		r.noteUnfunded(ctx, to)
		l.Warn("A message is not relayed", "relayer", r.Relayer.Address(), "err", leftOut)
		return r.hinder(hindrance{to: to.Chain}, backlog.Unfunded)
	case leftOut != nil:
		l.Warn("A message is not relayed: its transaction cannot be included", "err", leftOut)
	case refused != nil:
		r.Metrics.MessageRefused(PlaceRelay, to.Chain, refused.Rule)
		if slices.Contains([]executor.Rule{executor.RuleHistory, executor.RuleOverdue, executor.RuleDoomed}, refused.Rule) {
			return r.hinder(hindrance{from: m.Chain}, backlog.Withheld)
		}
		l.Warn("A message is not relayed: it is not valid", "err", refused)
	default:
		l.Debug("A message is not relayed: its execution fails")
	}
	return relayOutcome{failed: true}
}

func (r *run) hinder(h hindrance, why backlog.Reason) relayOutcome {
	r.relaying.hindered[h] = why
	return relayOutcome{why: why}
}

// lacksFunds goes by the error's text, which is all that arrives over RPC.
func lacksFunds(leftOut error) bool {
	return leftOut != nil && strings.Contains(leftOut.Error(), core.ErrInsufficientFunds.Error())
}

// noteUnfunded records that the relayer cannot pay on a chain. If the session is lost, its next call says so.
func (r *run) noteUnfunded(ctx context.Context, to *Block) {
	if account, err := to.Session.Account(ctx, r.Relayer.Address()); err == nil {
		r.Backlog.Lacks(to.Chain, account.Balance)
	}
}

// recordSent records the messages that transactions have sent.
func (r *run) recordSent(chain sequence.ChainID, results []engine.TxResult) {
	if !r.Relays.Plain() {
		return
	}
	for i := range results {
		for _, l := range results[i].Logs {
			if _, ok := relay.Destination(l); ok && results[i].Succeeded() {
				r.sent = append(r.sent, relay.Log{Chain: chain, Slot: r.Slot, Log: l})
			}
		}
	}
}
