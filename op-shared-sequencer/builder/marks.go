package builder

import (
	"context"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// checkMarks: each marked transaction of a piece of work is an item of the bundle that it is marked for. whole is nil
// unless the work is a whole bundle: the marks of one that is completed were checked when it began.
func (v *Review) checkMarks(w sequence.Work, whole *sequence.Bundle) error {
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
	if !marked || whole == nil {
		return nil
	}
	var err error
	e, known := v.Bundle(w.Steps[0].Bundle) // which spares recovering its senders
	if !known {
		e, err = bundlepool.Admissible(whole)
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
	var logs []relay.Log
	emit := func(chain sequence.ChainID, slot sequence.Slot, emitted []*types.Log) {
		for _, l := range emitted {
			logs = append(logs, relay.Log{Chain: chain, Slot: slot, Log: l})
		}
	}
	next := func() {
		emit(rest[0].Chain, v.Slot, rest[0].logs)
		rest = rest[1:]
	}
	for i, it := range b.Items {
		survives := false
		for _, k := range kept {
			if k.Item == i {
				emit(k.Chain, k.Slot, k.Logs)
				survives = true
			}
		}
		if !it.Relay() {
			if !survives && len(rest) > 0 && (!rest[0].Relay || rest[0].Carrier) {
				for range rest[0].span {
					next()
				}
			}
			continue
		}
		for _, m := range relay.Pending(it.Chain, logs) {
			if len(rest) == 0 || !rest[0].Relay || rest[0].Carrier || rest[0].Chain != it.Chain || !relay.Delivers(rest[0].raw, rest[0].logs, m) {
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

// dropMarked takes marked transactions out of a fill. Our pools refuse them, but not an op-geth of an earlier release, which
// is told to drop them.
func (r *run) dropMarked(ctx context.Context, f *filled) error {
	if r.Version < protocol.V3 {
		return nil
	}
	rejected := len(f.opts.Reject)
	for i := range f.txs {
		if mark.In(f.txs[i].Raw) {
			f.opts.Reject = append(f.opts.Reject, f.txs[i].Hash)
		}
	}
	if len(f.opts.Reject) == rejected {
		return nil
	}
	f.opts.MaxTime = max(r.Times.Cut.Sub(r.Clock.Now())/2, r.Times.MinFill)
	if err := f.undo(ctx); err != nil {
		return err
	}
	if err := r.fillBlock(ctx, f); err != nil {
		return err
	}
	keep := budget.Prefix(f.step().Transactions, f.part)
	if i := slices.IndexFunc(keep, mark.In); i >= 0 { // it has come meanwhile
		keep = keep[:i]
	}
	return f.shorten(ctx, keep)
}
