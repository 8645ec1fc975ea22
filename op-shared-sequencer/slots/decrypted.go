package slots

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// front runs the decrypted bundles with which a subblock begins. The leader and the others make the same attempts, one
// after the other. Nothing in an attempt depends on time or on an operator's settings, so they come to the same verdicts.
type front struct {
	*Candidate
	*running

	fees     *protocol.Fees // may be nil
	books    room.Books
	doubted  []common.Hash
	closed   []sequence.ChainID // on which a bundle waits for room
	steps    []sequence.Step
	results  [][]engine.TxResult
	executed []common.Hash // bundles
	cost     int           // of their conditions
}

func (f *front) begin(work lane.Work) {
	if len(work.Due) > 0 {
		f.doubted, f.fees, f.books = f.doubts.Skip(), f.lane.Fees(), room.Books{}
		f.Failures = lane.Failures{}
	}
}

// sharesTake is how long a leader that is late still waits for shares. Without them its subblock has nothing on their chains.
const sharesTake = 100 * time.Millisecond

// awaitShares waits until the envelopes that were just listed can be opened, or until a time.
func (f *front) awaitShares(ctx context.Context, until time.Time) {
	news := f.lane.Awaited()
	if news == nil {
		return
	}
	timer := f.slot.clock.NewTimer(max(until.Sub(f.slot.clock.Now()), sharesTake))
	defer timer.Stop()
	for ; news != nil; news = f.lane.Awaited() {
		select {
		case <-news:
		case <-timer.Ch():
			return
		case <-ctx.Done():
			return
		}
	}
}

// lead runs the bundles that are due, and writes the verdicts into the subblock.
func (f *front) lead(ctx context.Context) error {
	work, err := f.lane.Plan(f.Subblock)
	if err != nil {
		return err
	}
	f.begin(work)
	if work.Holds {
		f.closed = work.Closed
	}
	for _, d := range work.Due {
		v := sequence.Verdict{Kind: sequence.Declined}
		if !work.Decline && !slices.Contains(work.TooSlow, d.Envelope) {
			if v, err = f.tryOwn(ctx, d); err != nil {
				return err
			}
			if v.Kind == sequence.Declined && f.hindered(d) {
				v.Kind = sequence.NoBlocks
			}
		}
		if work.Holds && v.Kind != sequence.Ran && v.Kind != sequence.Failed {
			v.Relays = nil
			if v.Kind == sequence.Declined {
				v.Kind = sequence.NoBlocks
			}
			f.closed = append(f.closed, d.Bundle.Chains()...)
		}
		f.Subblock.Lane.Verdicts = append(f.Subblock.Lane.Verdicts, v)
	}
	f.closed = append(f.closed, work.Closed...)
	return nil
}

// check runs the bundles that are due, and compares with the subblock's verdicts and steps.
func (f *front) check(ctx context.Context) error {
	sub := f.Subblock
	work, err := f.lane.Check(sub)
	if err != nil {
		return err
	}
	if err := f.checkListed(f.Candidate, work.Listed); err != nil {
		return err
	}
	f.begin(work)
	for i, d := range work.Due {
		if f.letsWait(d, sub.Lane.Verdicts[i], work) {
			continue
		}
		if stated := sub.Lane.Verdicts[i]; stated.Kind != sequence.Declined {
			err = f.repeat(ctx, d, stated)
		} else if len(stated.Relays) > 0 {
			err = fmt.Errorf("%w: bundle %s is declined, and has relays", lane.ErrRefused, d.Hash)
		} else if !work.Decline {
			err = f.mayDecline(ctx, d)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// repeat makes the leader's attempt at a bundle.
func (f *front) repeat(ctx context.Context, d *lane.Decrypted, stated sequence.Verdict) error {
	before, relays := len(f.steps), stated.Relays
	var steps []sequence.Step
	if stated.Kind == sequence.Ran { // the lane has checked that they are there
		steps, relays = sequence.FirstBundle(f.Subblock.Steps[before:]), nil
	}
	for _, st := range steps {
		if st.Relay {
			relays = append(relays, st.Transactions...)
		}
	}
	own, err := f.try(ctx, d, relay.Given(relays, relay.Config{Gas: envelope.RelayGas}), executor.Repeatable{Slot: f.slot.logs}, "")
	switch {
	case err != nil:
		return err
	case own.Kind == sequence.Declined:
		return fmt.Errorf("%w: the leader's attempt at decrypted bundle %s: %s", ErrNotReady, d.Hash, f.Failures[d.Envelope].Reason)
	case own.Kind != stated.Kind:
		return fmt.Errorf("%w: bundle %s has the verdict %q, execution gives %q", lane.ErrRefused, d.Hash, stated.Kind, own.Kind)
	case len(own.Relays) != len(stated.Relays):
		return fmt.Errorf("%w: the verdict on bundle %s has %d relays, execution needs %d", lane.ErrRefused, d.Hash, len(stated.Relays), len(own.Relays))
	case !bytes.Equal((&sequence.Subblock{Steps: steps}).Encode(), (&sequence.Subblock{Steps: f.steps[before:]}).Encode()):
		return fmt.Errorf("%w: bundle %s has other steps than its execution gives", lane.ErrRefused, d.Hash)
	case own.Paid != stated.Paid:
		return fmt.Errorf("%w: the verdict on bundle %s has its sender pay for %d gas, execution for %d", lane.ErrRefused, d.Hash, stated.Paid, own.Paid)
	}
	return nil
}

// mayDecline says whether a bundle would end if this operator led.
func (f *front) mayDecline(ctx context.Context, d *lane.Decrypted) error {
	own, err := f.tryOwn(ctx, d)
	if err == nil && own.Kind != sequence.Declined && own.Kind != sequence.Failed {
		err = fmt.Errorf("%w: bundle %s is declined, and this operator can run it", lane.ErrRefused, d.Hash)
	}
	return err
}

// objection says why this operator would not lead with a bundle, "" if it would.
func (f *front) objection(d *lane.Decrypted) string {
	switch {
	case d.Executes() && f.builder.Failsafe():
		return "it executes messages, and the failsafe is on"
	case d.Executes() && f.slot.logs.LaterOnly(): // others repeat the attempt, so it cannot follow the policy message by message
		return "it executes messages, and same-slot messages are off"
	case d.Executes() && f.slot.hasOvertaken():
		return "it executes messages, and L1 has replaced a block of this slot"
	case slices.Contains(f.doubted, d.Hash) || slices.ContainsFunc(d.Bundle.Chains(), f.doubts.Bare):
		return "subblocks with it were not agreed on"
	}
	return ""
}

// tryOwn comes to the verdict that this operator would give as leader.
func (f *front) tryOwn(ctx context.Context, d *lane.Decrypted) (sequence.Verdict, error) {
	return f.try(ctx, d, f.relayer, holdingEther{executor.Repeatable{Slot: f.slot.logs}}, f.objection(d))
}

// try comes to the verdict on a bundle. After an error the blocks cannot be completed.
func (f *front) try(ctx context.Context, d *lane.Decrypted, relayer builder.Relayer, check builder.Checker, objection string) (v sequence.Verdict, err error) {
	chains, blocks := d.Bundle.Chains(), map[sequence.ChainID]*builder.Block{}
	for _, id := range chains {
		b := f.slot.block(id)
		if b == nil || b.opening.NoTxPool || b.opening.L1Origin != f.slot.block(chains[0]).opening.L1Origin {
			return sequence.Verdict{Kind: sequence.NoBlocks}, nil
		}
		if b.err != nil {
			objection = fmt.Sprintf("chain %s cannot be built on", id)
		}
		blocks[id] = &builder.Block{Chain: id, Session: b.session, FeeRecipient: b.opening.FeeRecipient}
	}
	switch {
	case slices.ContainsFunc(chains, func(id sequence.ChainID) bool { return slices.Contains(f.closed, id) }):
		v.Kind = sequence.NoRoom
	case objection != "":
		v.Kind, f.Failures[d.Envelope] = sequence.Declined, &bundlepool.Failure{Item: -1, Reason: objection}
	default:
		v, err = f.attempt(ctx, d, blocks, &meteredRelayer{of: relayer, limit: d.Relays}, check)
	}
	if v.Kind == sequence.NoRoom {
		f.closed = append(f.closed, chains...)
	}
	return v, err
}

func (f *front) attempt(ctx context.Context, d *lane.Decrypted, blocks map[sequence.ChainID]*builder.Block, relayer *meteredRelayer, check builder.Checker) (sequence.Verdict, error) {
	at := builder.Attempt{Slot: f.slot.Time, Blocks: blocks, Check: check, Relayer: relayer, Obliged: true}
	if err := f.charge(ctx, &at); err != nil {
		return sequence.Verdict{}, err
	}
	relayer.books = at.Room
	began := f.slot.clock.Now()
	outcome, steps, err := at.Run(ctx, d.Bundle, nil)
	if took := f.slot.clock.Since(began); len(steps) > 0 {
		f.frontTime += took
	} else {
		f.lane.Wasted(took)
	}
	if err != nil {
		return sequence.Verdict{}, err
	}
	if outcome.Kind == bundlepool.Execute {
		sequence.SetKind(steps, sequence.BundleStep, f.slot.rules.Version)
		f.steps, f.results = append(f.steps, steps...), append(f.results, at.Results...)
		f.executed, f.cost = append(f.executed, d.Hash), f.cost+d.Bundle.Terms.Cost()
		f.slot.record(slices.Concat(at.Results...))
		return sequence.Verdict{Kind: sequence.Ran, Paid: f.paid(d, slices.Concat(at.Results...))}, nil
	}
	failed := outcome.Result.Failed
	f.Failures[d.Envelope] = failed
	_, message := errors.AsType[*executor.MessageError](at.Refusal)
	switch {
	case engine.BlockFull(at.Refusal) && f.Subblock.Index > 0: // a bundle that waited from the first on would close whole slots
		return sequence.Verdict{Kind: sequence.NoRoom, Relays: relayer.made}, nil
	case engine.BlockFull(at.Refusal):
	case errors.Is(at.Refusal, executor.RuleLockbox):
		return sequence.Verdict{Kind: sequence.Declined}, nil // by this operator's view of L1
	case relayer.broken, errors.Is(at.Refusal, executor.RuleHistory), at.Refusal != nil && !message && d.Bundle.Items[failed.Item].Relay():
		return sequence.Verdict{Kind: sequence.Declined}, nil // with another operator's relayer or history it may run
	}
	return sequence.Verdict{Kind: sequence.Failed, Relays: relayer.made}, nil
}

// charge holds an attempt to the minimum tips and the relayer's budget. Its room was found when it was listed.
func (f *front) charge(ctx context.Context, at *builder.Attempt) error {
	if f.fees == nil {
		return nil
	}
	at.Room, at.RelayGas = f.books, f.fees.SenderGas
	for id, b := range at.Blocks {
		switch {
		case f.books[id] != nil:
		case f.fees.MinTips != nil:
			f.books[id] = room.Unbounded(new(big.Int).SetUint64(f.fees.MinTips[uint64(id)]))
		default:
			market, err := engine.ReadMarket(ctx, b.Session, engine.FillOptions{})
			if err != nil {
				return &builder.ChainError{Chain: id, Err: fmt.Errorf("asking for the minimum tip: %w", err)}
			}
			f.books[id] = room.Unbounded(market.MinTip)
		}
		at.Metered = at.Metered || f.books.MinTip(id).Sign() > 0
	}
	return nil
}

// paid returns the gas that a bundle's sender has paid for. Others' transactions do not count: anybody can wrap public ones.
func (f *front) paid(d *lane.Decrypted, results []engine.TxResult) (gas uint64) {
	if !f.slot.rules.Agreed() {
		return 0
	}
	for _, r := range results {
		if sender, ok := d.SenderOf(r.Hash); ok && sender == d.Sender {
			gas += r.GasUsed
		}
	}
	return gas
}

// meteredRelayer makes as many relays as an envelope has gas for, and keeps them.
type meteredRelayer struct {
	of     builder.Relayer // may be nil
	limit  int
	books  room.Books // for the minimum tips; may be nil
	bytes  int        // of the messages so far
	made   [][]byte
	broken bool // it has failed, and the bundle is not to blame
}

func (m *meteredRelayer) Address() common.Address {
	if m.of == nil {
		return common.Address{}
	}
	return m.of.Address()
}

func (m *meteredRelayer) Transaction(dest sequence.ChainID, header engine.Header, nonce uint64, src sequence.ChainID, slot sequence.Slot, sent *types.Log) ([]byte, error) {
	if len(m.made) == m.limit {
		return nil, fmt.Errorf("its envelope has gas for %d relayed messages: add %d for each further one", m.limit, envelope.RelayGas)
	}
	m.bytes += len(sent.Data)
	if m.bytes > envelope.MaxRelayBytes {
		return nil, fmt.Errorf("its relayed messages have more than %d bytes", envelope.MaxRelayBytes)
	}
	m.broken = m.of == nil
	if m.broken {
		return nil, builder.ErrNoRelayer
	}
	tx, err := relays.Tipping(m.of, m.books.MinTip(dest)).Transaction(dest, header, nonce, src, slot, sent)
	m.made, m.broken = append(m.made, tx), err != nil
	return tx, err
}
