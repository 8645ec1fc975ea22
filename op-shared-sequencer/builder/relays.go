package builder

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Relayed counts the messages that plain transactions sent to chains of the slot, by their fate.
type Relayed struct {
	Executed int // in the same slot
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

// relays is the kind sequence.RelayStep.
type relays struct{ plain }

// build executes the messages that plain transactions have sent to other chains of the slot, in the
// order in which they were sent. Relays may send further messages, which are relayed, too. A relay that fails
// leaves no trace. Relays come after the plain transactions of all chains, so no chain waits for another
// one's messages.
func (relays) build(ctx context.Context, r *run, _ sequence.Place) error {
	if r.Relayer == nil || !r.Relays.Plain() || r.Failsafe() {
		return nil
	}
	start := r.Clock.Now()
	defer func() { r.order.Relays += r.Clock.Since(start) }()
	spent, dry := r.spendingIn(r.Slot), map[sequence.ChainID]bool{}
	for len(r.sent) > 0 {
		m := r.sent[0]
		r.sent = r.sent[1:]
		dest, _ := relay.Destination(m.Log)
		to, from := r.blocks[dest], r.blocks[m.Chain]
		if to == nil || to == from || to.L1Origin != from.L1Origin { // for the reason in Block.L1Origin
			continue
		}
		sender := relay.Sender(m.Log)
		budget := min(r.Relays.SlotGas-min(spent.gas, r.Relays.SlotGas), r.Relays.SenderGas-min(spent.bySender[sender], r.Relays.SenderGas))
		switch {
		case !r.Relays.Takes(m.Log) || from.AtRisk != nil:
			r.order.Relayed.Refused++
			continue
		case budget == 0:
			r.order.Relayed.Budget++
			continue
		case dry[to.Chain]:
			r.order.Relayed.Unfunded++
			continue
		case !r.Clock.Now().Before(r.Times.Cut):
			r.order.Relayed.Late++
			continue
		}
		used, err := r.relayOne(ctx, to, m, budget, dry)
		if err != nil {
			return err
		}
		spent.gas += used
		spent.bySender[sender] += used
	}
	return nil
}

// relayOne tries to execute a message, with a budget of gas, and returns how much it used. If the relayer
// cannot pay on a chain, the chain is dry for the rest of the slot.
func (r *run) relayOne(ctx context.Context, to *Block, m relay.Log, budget uint64, dry map[sequence.ChainID]bool) (gas uint64, err error) {
	fail := func(err error) (uint64, error) {
		return 0, &ChainError{to.Chain, fmt.Errorf("relaying a message of chain %s: %w", m.Chain, err)}
	}
	account, err := to.Session.Account(ctx, r.Relayer.Address())
	if err != nil {
		return fail(err)
	}
	r.Metrics.RelayerBalance(to.Chain, account.Balance)
	raw, err := r.Relayer.Transaction(to.Chain, to.Session.Header(), account.Nonce, m.Chain, m.Slot, m.Log)
	if err != nil {
		r.Log.Warn("A message cannot be relayed", "from", m.Chain, "to", to.Chain, "slot", r.Slot, "err", err)
		r.order.Relayed.Reverted++
		return 0, nil
	}
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		return fail(err)
	}
	if tx.Gas() > budget {
		r.order.Relayed.Budget++
		return 0, nil
	}
	step := sequence.Step{Chain: to.Chain, Transactions: [][]byte{raw}}
	if !r.Budget.Fits(step) {
		r.order.Relayed.Late++
		return 0, nil
	}
	mark := r.Check.Mark()
	point, err := to.Session.Savepoint(ctx)
	if err != nil {
		return fail(err)
	}
	included, err := to.Session.Include(ctx, raw)
	if err != nil {
		return fail(err)
	}
	res := []engine.TxResult{included}
	var refused error
	if included.Succeeded() {
		var txs []executor.Tx
		if txs, err = Checked(res); err != nil {
			return fail(err)
		}
		if refused = r.Check.Apply(to.Chain, txs); refused == nil {
			if err := to.Session.Release(ctx, point); err != nil {
				return fail(err)
			}
			r.order.Relayed.Executed++
			r.add([][]engine.TxResult{res}, step)
			r.recordSent(to.Chain, res)
			return included.GasUsed, nil
		}
	}
	if err := to.Session.Rollback(ctx, point); err != nil {
		return fail(err)
	}
	if err := r.Check.Rollback(mark); err != nil {
		return 0, err
	}
	l := r.Log.With("from", m.Chain, "to", to.Chain, "slot", r.Slot)
	switch {
	case engine.MayFitLater(included.Err):
		r.order.Relayed.Late++
	case included.Err != nil:
		r.order.Relayed.Unfunded++
		dry[to.Chain] = true
		l.Warn("A message is not relayed", "relayer", r.Relayer.Address(), "balance", account.Balance, "err", included.Err)
	case refused != nil:
		bad, ok := errors.AsType[*executor.MessageError](refused)
		if !ok {
			return fail(refused)
		}
		r.order.Relayed.Reverted++
		r.Metrics.MessageRefused(PlaceRelay, to.Chain, bad.Rule)
		l.Warn("A message is not relayed: it is not valid", "err", refused)
	default:
		r.order.Relayed.Reverted++
		l.Debug("A message is not relayed: its execution fails")
	}
	return included.GasUsed, nil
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
