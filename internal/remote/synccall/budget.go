package synccall

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// tally has the figures that a search compares with the limits. Budgets show the same ones, so users see what is enforced.
type tally struct{ calls, chains, bytes, homeBytes int }

func (p *Plan) tally() tally {
	t := tally{chains: len(p.Places), homeBytes: p.homeBytes()}
	for _, h := range p.Tape {
		t.bytes += hopHeader + len(h.Request) + len(h.Result)
		if h.Kind != Return {
			t.calls++
		}
	}
	return t
}

func usage[N int | uint64](used, limit N) client.Usage {
	return client.Usage{Used: hexutil.Uint64(used), Limit: hexutil.Uint64(limit)}
}

// Budget returns what a plan has used. own is the gas of a bracket's transaction, and nil for an intent. traces are those of the
// carriers, by chain, and may be incomplete.
func (p *Plan) Budget(own *client.Usage, traces map[uint64]*client.Frame) *client.Budget {
	return p.budget(p.tally(), own, traces)
}

func (p *Plan) budget(used tally, own *client.Usage, traces map[uint64]*client.Frame) *client.Budget {
	b := &client.Budget{
		Calls:  usage(used.calls, intent.MaxCalls),
		Chains: usage(used.chains, intent.MaxChains),
		Bytes:  usage(used.bytes, intent.MaxBytes),
		Gas:    []client.ChainGas{},
	}
	places, gasLimit := p.Places, uint64(p.Gas)
	if own != nil {
		b.HomeBytes = new(usage(used.homeBytes, MaxHomeBytes))
		b.Gas = append(b.Gas, client.ChainGas{ChainID: hexutil.Uint64(places[0].Chain), Usage: *own})
		places, gasLimit = places[1:], intent.MaxGas // a search raises the plan's gas if it has to
	}
	for _, at := range places {
		if f := meteredFrame(traces[at.Chain]); f != nil {
			b.Gas = append(b.Gas, client.ChainGas{ChainID: hexutil.Uint64(at.Chain), Usage: usage(uint64(f.GasUsed), gasLimit)})
		}
	}
	return b
}

// meteredFrame returns the frame of a carrier whose gas is held to the plan's: the call that the router, or the entry of intents,
// makes to itself. A receipt would not do, as it adds the plan's cost and deducts refunds. The carrier may be nil.
func meteredFrame(carrier *client.Frame) *client.Frame {
	if carrier == nil {
		return nil
	}
	for i := range carrier.Calls {
		switch f := &carrier.Calls[i]; f.To {
		case carrier.To:
			return f
		case intent.Entry:
			return meteredFrame(f)
		}
	}
	return nil
}

// Budget returns what the search has found, or nil for a transaction that calls nobody. ended is the search's error, which may be
// nil. carried has the results of the plan's transactions, if they have run, and otherwise the last runs count. They must be traced.
func (d *Discovery) Budget(ended error, carried [][]engine.TxResult) *client.Budget {
	abort, aborted := errors.AsType[*Abort](ended)
	if d.Tx != nil && !aborted && len(d.Plan.Tape) == 0 {
		return nil
	}
	runs := d.resultsByPlace(carried)
	traces := map[uint64]*client.Frame{}
	for place, run := range runs {
		if f := new(client.Frame); json.Unmarshal(run.Trace, f) == nil {
			traces[d.Plan.Places[place].Chain] = f
		}
	}
	var own *client.Usage
	if d.Tx != nil {
		own = new(usage(runs[0].GasUsed, d.Tx.Gas))
	}
	b := d.Plan.budget(d.used, own, traces)
	b.Search = new(usage(d.searched, d.MaxWork()))
	if abort = cmp.Or(abort, d.waived); abort != nil {
		b.Exceeded = abort.exceeded()
	}
	return b
}

// resultsByPlace has the zero value for a place that has not run. That of a bracket is its transaction's.
func (d *Discovery) resultsByPlace(carried [][]engine.TxResult) []engine.TxResult {
	runs := make([]engine.TxResult, len(d.Runs))
	isWholeBracket := len(carried) == sequence.BracketClose+len(runs)
	for place, run := range d.Runs {
		switch {
		case isWholeBracket && place == 0:
			runs[place] = carried[sequence.BracketUser][0]
		case isWholeBracket:
			runs[place] = carried[sequence.BracketClose+place][0]
		case run != nil:
			runs[place] = run.TxResult
		}
	}
	return runs
}

// exceeded is empty for an abort that no limit has caused.
func (a *Abort) exceeded() client.Limit {
	if bytes.Equal(a.Data, tooLittleGas) || bytes.Equal(a.Data, overBudget) { // the routers enforce this one
		return client.LimitGas
	}
	return a.met
}
