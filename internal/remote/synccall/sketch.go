package synccall

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// A sketch is what a gateway's search has found, without what depends on the block. It spares the leader that search.
//
// Nobody has to trust one. It has only calls and returns, all of which the routers demand to be made, in their order and with their
// true results. So if all transactions succeed and none calls Want, the plan is the one that a search finds. Reads and failing calls
// are left out, because nothing shows that one is needless. So is ether, which the relayer would have to advance.
type sketch struct {
	Logs uint32 // of open and the transaction
	Hops []sketchedHop
}

type sketchedHop struct {
	Chain uint64 // that a call goes to; 0 in a return
	Data  []byte // the request or the result
}

// ErrMisled says that a transaction does not do what its sketch has.
var ErrMisled = errors.New("its calls are not those of its sketch")

var returnedTrue = common.LeftPadBytes([]byte{1}, common.HashLength)

func (h sketchedHop) isCall() bool { return h.Chain != 0 }

// isSteady says that other transactions are unlikely to change a hop. They do change the results of swaps and counters.
func (h sketchedHop) isSteady() bool {
	return h.isCall() || len(h.Data) == 0 || bytes.Equal(h.Data, returnedTrue)
}

func (p *Plan) sketchOf(h Hop) sketchedHop {
	if h.Kind == Return {
		return sketchedHop{Data: h.Result}
	}
	return sketchedHop{p.Places[h.To].Chain, h.Request}
}

// isPlain says that the tape is well formed and has only calls and returns, without ether, within the usual gas.
func (p *Plan) isPlain() bool {
	parcels, err := p.parcels()
	onlyCalls := !slices.ContainsFunc(p.Tape, func(h Hop) bool { return h.Kind > Return })
	return err == nil && len(parcels) == 0 && onlyCalls && p.Gas == usualGas
}

// sketch encodes a bracket whose search has ended. It is nil unless the plan is plain and short.
func (d *Discovery) sketch() []byte {
	if !d.Plan.isPlain() {
		return nil
	}
	s := sketch{Logs: uint32(len(d.opened.Logs) + len(d.Runs[0].Logs))}
	for _, h := range d.Plan.Tape {
		s.Hops = append(s.Hops, d.Plan.sketchOf(h))
	}
	encoded, _ := rlp.EncodeToBytes(&s) // every field has an RLP form
	if len(encoded) > fees.MaxSketchBytes {
		return nil
	}
	return encoded
}

// Follow is Run for a transaction with a sketch. It runs only what may have changed, and so proves nothing. The caller has to watch
// the real transactions for a call of Want, give their results to Held, and search anew after any failure.
func (d *Discovery) Follow(ctx context.Context, encoded []byte) error {
	var s sketch
	if err := rlp.DecodeBytes(encoded, &s); err != nil {
		return fmt.Errorf("%w sketch: %w", ErrMalformed, err)
	}
	d.begin()
	holds := true // all hops so far are the sketch's
	for i, h := range s.Hops {
		follow := d.findHop
		if holds && h.isSteady() {
			follow = func(ctx context.Context) error { return d.takeHop(ctx, h) }
		}
		if err := follow(ctx); err != nil {
			return err
		}
		if len(d.Plan.Tape) != i+1 || !d.Plan.isPlain() { // before any further run, which a forged amount of ether could break
			return ErrMisled
		}
		found := d.Plan.sketchOf(d.Plan.Tape[i])
		holds = holds && found.Chain == h.Chain && bytes.Equal(found.Data, h.Data)
	}
	if len(d.Plan.Tape) == 0 || len(d.open) > 0 {
		return ErrMisled
	}
	d.Plan.Places[0].LogIndex += s.Logs
	return nil
}

// takeHop adds a hop without a run. The limits hold as in a search.
func (d *Discovery) takeHop(ctx context.Context, h sketchedHop) (err error) {
	here := d.active()
	if h.isCall() {
		err = d.ask(ctx, false, wide(h.Chain), h.Data)
	} else {
		err = d.answer(true, h.Data)
	}
	if err != nil {
		return err
	}
	return d.checkTally(here)
}

// findHop is one step of a search that has not ended.
func (d *Discovery) findHop(ctx context.Context) error {
	run, err := d.probe(ctx, d.active())
	if err != nil {
		return err
	}
	if !run.Stopped {
		return ErrMisled
	}
	return d.supply(ctx, run.Input)
}

// Held says whether the results of a followed plan are those of a search. It takes those of each place's transactions, all of
// which have succeeded without a call of Want.
func (d *Discovery) Held(parts [][]engine.TxResult) bool {
	for place, part := range parts {
		last := part[len(part)-1] // close, or a join
		if !d.Plan.Joined(last.Logs) || last.Logs[0].Index != uint(d.Plan.Places[place].LogIndex) {
			return false
		}
		if place > 0 && last.GasUsed > usualGas {
			return false
		}
	}
	return true
}
