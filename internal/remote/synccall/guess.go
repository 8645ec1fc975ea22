package synccall

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Guesses has the last short result of remote functions. A search tries its first call with that result on the tape. If it is
// right, that run proves the result and is the chain's whole part too. If it is wrong, the router stops as it would without it.
type Guesses struct{ results *lru.Cache[function, []byte] }

type function struct {
	chain    uint64
	contract common.Address
	selector [4]byte
}

const maxGuesses, maxGuessBytes = 4096, 64

// NewGuesses begins with the guess that no function returns anything. It is safe for concurrent use.
func NewGuesses() *Guesses { return &Guesses{lru.NewCache[function, []byte](maxGuesses)} }

// What the router wants begins with its kind, a word that says whether tape is left, and a chain.
const (
	wantTapeLeft = common.HashLength
	wantHeader   = 1 + 2*common.HashLength
)

// next runs the active place. After a right guess, that is the first place again.
func (d *Discovery) next(ctx context.Context) (*engine.Probed, error) {
	atFirstCall := len(d.Plan.Tape) == 1 && d.Plan.Tape[0].Kind == Call
	if d.Guesses != nil && atFirstCall && d.Plan.Gas == usualGas {
		if run, err := d.guess(ctx); run != nil || err != nil {
			return run, err
		}
	}
	if d.guessed && len(d.Plan.Tape) > 2 { // that run has had less than the whole tape
		d.guessed, d.Runs[1] = false, nil
	}
	return d.probe(ctx, d.active())
}

// guess runs the first call with a return on the tape. It gives a run only if that has stopped as it would without the return. If
// the guess is right, the tape keeps it.
func (d *Discovery) guess(ctx context.Context) (*engine.Probed, error) {
	call, work := d.Plan.Tape[0], d.Work
	request, err := d.Plan.Router.DecodeRequest(call.Request)
	if err != nil {
		return nil, nil //nolint:nilerr // the usual run reports it
	}
	called := function{chain: d.Plan.Places[call.To].Chain, contract: request.Target}
	copy(called.selector[:], request.Data)
	result, _ := d.Guesses.results.Get(called)

	d.Plan.Tape = append(d.Plan.Tape, Hop{Kind: Return, Result: result})
	run, err := d.probe(ctx, call.To)
	whole := err == nil && !run.Stopped && run.Succeeded() && d.Plan.Joined(run.Logs)
	withinLimits := d.Plan.tally().bytes <= intent.MaxBytes
	d.Plan.Tape = d.Plan.Tape[:1]
	switch {
	case err != nil:
		return nil, err
	case whole && withinLimits && run.GasUsed <= usualGas*3/4: // refunds hide up to a fifth, by which a search would raise the gas
		d.guessed = true
		if err := d.answer(true, result); err != nil {
			return nil, err
		}
		return nil, d.checkTally(call.To)
	case !run.Stopped || len(run.Input) < wantHeader:
		d.Work = work // a leader's search has no such run
		return nil, nil
	}
	run.Input[wantTapeLeft] = 0 // only the guess is left: nothing else has been on this chain
	if found := run.Input[wantHeader:]; run.Input[0] == wantReturned && len(found) <= maxGuessBytes {
		d.Guesses.results.Add(called, slices.Clone(found))
	}
	return run, nil
}
