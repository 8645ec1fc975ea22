package synccall

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Discovery finds the plan of an intent. It runs a chain's carrier until the router says what the tape lacks, adds that,
// and goes on with the chain that this hop arrives on. So n calls take 2n+1 runs.
type Discovery struct {
	Intent *intent.Intent
	// From sends the carriers.
	From common.Address
	// Probe runs a call in the open block of a chain. A call that the block cannot take is its error.
	Probe func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error)

	// Plan needs its Time and Places. Run adds the rest.
	Plan Plan
	// Runs has the last run of each place so far, also after a failure.
	Runs []*engine.Probed
	// Work is the gas of all runs.
	Work uint64

	open []openHop // that have no outcome yet, the innermost last
}

type openHop struct {
	index int
	from  uint8
}

// Abort says why an intent cannot be executed on the present state.
type Abort struct {
	Chain uint64
	// Reason is empty if Data says it all.
	Reason string
	// Data is what a contract or the router reverted with.
	Data []byte
	// Needs is a chain that was called, and that the intent does not list; zero if there is none.
	Needs uint64
}

func (a *Abort) Error() string { return fmt.Sprintf("chain %d: %s (0x%x)", a.Chain, a.Reason, a.Data) }

// Kinds of what the router wants.
const (
	wantWrite = iota
	wantRead
	wantReturned
	wantReverted
	wantAbort
)

// Run completes the plan. Errors: *Abort, and those of Probe.
func (d *Discovery) Run(ctx context.Context) error {
	d.Plan.Digest, d.Plan.Gas = d.Intent.Digest(), uint32(d.Intent.Gas)
	d.Runs = make([]*engine.Probed, len(d.Plan.Places))
	for {
		run, err := d.probe(ctx, d.active())
		if err != nil {
			return err
		}
		if !run.Stopped {
			if err := d.checkEnded(d.active()); err != nil {
				return err
			}
			return d.locateParcels(ctx)
		}
		if err := d.supply(run.Input); err != nil {
			return err
		}
	}
}

// Complete has a place's entry in Runs be of its whole part.
func (d *Discovery) Complete(ctx context.Context, place uint8) error {
	if run := d.Runs[place]; run != nil && !run.Stopped {
		return nil
	}
	if _, err := d.probe(ctx, place); err != nil {
		return err
	}
	return d.checkEnded(place)
}

// active is the place whose code runs after the tape so far.
func (d *Discovery) active() uint8 {
	if len(d.open) == 0 {
		return 0
	}
	return d.Plan.Tape[d.open[len(d.open)-1].index].To
}

func (d *Discovery) abort(place uint8, data []byte, format string, args ...any) *Abort {
	return &Abort{Chain: d.Plan.Places[place].Chain, Reason: fmt.Sprintf(format, args...), Data: data}
}

func (d *Discovery) probe(ctx context.Context, place uint8) (*engine.Probed, error) {
	if most := d.Intent.Work(); d.Work >= most {
		return nil, d.abort(place, nil, "finding its calls took more than %d gas, the limit for an intent with %d: make fewer calls between chains, or raise its gas", most, d.Intent.Gas)
	}
	call, err := d.Plan.Carrier(d.Intent, int(place))
	if err != nil {
		return nil, err
	}
	call.From, call.StopAt = d.From, want
	run, err := d.Probe(ctx, d.Plan.Places[place].Chain, call)
	if err != nil {
		return nil, err
	}
	d.Runs[place] = &run
	d.Work += run.GasUsed
	return &run, nil
}

const unsteady = "its calls differ from one run to the next: results must not depend on the gas that is left"

// checkEnded says whether a place's last run was that of a valid carrier.
func (d *Discovery) checkEnded(place uint8) error {
	switch run := d.Runs[place]; {
	case run.Stopped:
		return d.abort(place, nil, unsteady)
	case !run.Succeeded():
		return d.abort(place, run.ReturnData, "%s", run.Halt)
	case !d.Plan.Joined(run.Logs):
		return d.abort(place, nil, "the chain has no router at %s: its owner has to deploy it", intent.Router)
	case len(d.open) > 0:
		return d.abort(place, nil, unsteady)
	}
	return nil
}

// supply adds to the tape what the router wants.
func (d *Discovery) supply(wanted []byte) error {
	r, here := reader{rest: wanted}, d.active()
	kind, within, chain := r.number(1), new(big.Int).SetBytes(r.take(32)), new(big.Int).SetBytes(r.take(32))
	var err error
	switch {
	case r.short || kind > wantAbort:
		// Anybody can have the router call an address: as a token, a signer, or the recipient of a withdrawal.
		return d.abort(here, nil, "it has the router call %s, which is reserved", want)
	case kind == wantAbort:
		return d.abort(here, r.rest, "")
	case kind != wantReverted && within.Cmp(wide(d.context())) != 0:
		return d.abort(here, nil, "a contract caught a revert around a remote call that had succeeded, which cannot be undone; or %s", unsteady)
	case kind <= wantRead:
		err = d.ask(kind == wantRead, chain, r.rest)
	default:
		err = d.answer(kind == wantReturned, r.rest)
	}
	if err != nil {
		return err
	}
	size := 0
	for _, h := range d.Plan.Tape {
		size += hopHeader + len(h.Request) + len(h.Result)
	}
	if size > intent.MaxBytes {
		return d.abort(here, nil, "its calls between chains and their results have %d bytes, expected at most %d", size, intent.MaxBytes)
	}
	return nil
}

// context is the number of the hop in whose context the active chain must have stopped.
func (d *Discovery) context() uint64 {
	for i, h := range slices.Backward(d.Plan.Tape) {
		if h.Kind <= Return || h.Kind == Unanswered {
			return uint64(i + 1)
		}
	}
	return 0
}

// ask adds a call of the active chain.
func (d *Discovery) ask(static bool, chain *big.Int, request []byte) error {
	here := d.active()
	to := slices.IndexFunc(d.Plan.Places, func(p Place) bool { return chain.Cmp(wide(p.Chain)) == 0 })
	if to < 0 {
		a := d.abort(here, nil, "it calls chain %s, which is not among the intent's chains %d", chain, d.Intent.Chains)
		if chain.IsUint64() {
			a.Needs = chain.Uint64()
		}
		return a
	}
	h, calls := Hop{Kind: Call, To: uint8(to), Request: request}, 1
	if static {
		h.Kind = Unanswered
	}
	for _, o := range d.open {
		if d.Plan.Tape[o.index].Kind != Unanswered {
			continue
		}
		if h.Depth++; o.from == h.To {
			return d.abort(here, nil, "a remote read calls back to chain %s, which waits for it: pass what it needs as an argument", chain)
		}
	}
	for _, before := range d.Plan.Tape {
		if before.Kind != Return {
			calls++
		}
	}
	if calls > intent.MaxCalls {
		return d.abort(here, nil, "it makes more than %d calls between chains", intent.MaxCalls)
	}
	d.open = append(d.open, openHop{len(d.Plan.Tape), here})
	d.Plan.Tape = append(d.Plan.Tape, h)
	return nil
}

// answer records the outcome of the innermost open hop.
func (d *Discovery) answer(ok bool, result []byte) error {
	if len(d.open) == 0 {
		return d.abort(0, nil, unsteady)
	}
	o := d.open[len(d.open)-1]
	d.open = d.open[:len(d.open)-1]
	h := &d.Plan.Tape[o.index]
	switch {
	case h.Kind == Unanswered && ok:
		h.Kind, h.Result = Read, result
	case h.Kind == Unanswered:
		h.Kind, h.Result = ReadFail, result
	case ok:
		d.Plan.Tape = append(d.Plan.Tape, Hop{Kind: Return, To: o.from, Result: result})
	default:
		inner := d.Plan.Tape[o.index+1:]
		for i := range inner {
			if inner[i].Kind <= Return || inner[i].To == o.from {
				return d.abort(h.To, result, "a remote call reverted after it had written to another chain, or read its caller's")
			}
			inner[i].Depth++
		}
		h.Kind, h.Result = Fail, result
	}
	return nil
}

// locateParcels finds the log indices of messages, which are known only when their source has run to its end.
func (d *Discovery) locateParcels(ctx context.Context) error {
	all, err := d.Plan.parcels()
	for _, s := range all {
		if s.Kind != Call {
			continue
		}
		if err := d.Complete(ctx, s.from); err != nil {
			return err
		}
		if !s.locate(d.Runs[s.from].Logs) {
			return d.abort(s.from, nil, "its bridge has sent another message than the router expects")
		}
	}
	return err
}
