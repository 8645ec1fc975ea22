package synccall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Query asks what a call would do in a bracket, as eth_call does.
type Query struct {
	Chain uint64
	// Call has Raw alone, or else the fields of eth_call. Without Gas it gets plenty. A signed one runs after its sender's
	// earlier transactions in the mempool.
	Call engine.Call
	// EstimateGas asks for Answer.Gas, of a call that is not signed. Trace asks for Answer.Trace.
	EstimateGas, Trace bool
}

// Answer is the outcome of a Query.
type Answer struct {
	// Refused says why a block would not take the call or a carrier, as engine.TxResult.Err does. Only Work is set then.
	Refused error
	// Remote says that it has called another chain, or tried to. Chains are those of its plan, its own first.
	Remote bool
	Chains []uint64
	// Aborted says that it has failed by a rule of synchronous calls, and by no contract's revert.
	Succeeded, Aborted bool
	ReturnData         []byte // or what it has reverted with
	Reason             string // of a failure, in one line
	GasUsed            uint64
	// Gas is a limit with which it succeeds, and with which a leader searches for long enough.
	Gas   uint64
	Trace *client.Frame // over all chains, without the router's frames
	Work  uint64        // gas that finding the answer took
}

// Answer runs the discovery of a query's transaction. revertReason is that of Abort.Explain.
func (d *Discovery) Answer(ctx context.Context, q Query, revertReason func([]byte) string) (*Answer, error) {
	traced := ctx
	if q.Trace {
		traced = engine.Traced(ctx)
	}
	err := d.Run(traced)
	searched := d.Work
	if d.Work = 0; err == nil && (q.Trace || d.Plan.Gas > usualGas) { // a leader runs these for real
		for place := 1; place < len(d.Runs) && err == nil; place++ {
			err = d.Complete(traced, uint8(place))
		}
	}
	d.Work += searched
	abort, aborted := errors.AsType[*Abort](err)
	if err != nil && !aborted {
		return nil, err
	}
	a := &Answer{Remote: aborted || len(d.Plan.Tape) > 0, Aborted: aborted && !abort.Reverted}
	for _, at := range d.Plan.Places {
		a.Chains = append(a.Chains, at.Chain)
	}
	if run := d.Runs[0]; !aborted {
		a.Succeeded, a.ReturnData, a.GasUsed = run.Succeeded(), run.ReturnData, run.GasUsed
		abort = &Abort{Reason: run.Halt, Data: run.ReturnData}
	}
	if !a.Succeeded {
		a.Reason, a.ReturnData = strings.TrimPrefix(abort.Explain(revertReason), "reverted: "), abort.Data
	} else if q.EstimateGas {
		if a.Gas, err = d.enoughGas(ctx, searched); err != nil {
			return nil, err
		}
	}
	a.Work = d.Work
	a.Trace, err = d.trace()
	return a, err
}

// enoughGas returns a gas limit with which the transaction does what it has done with its own. The least one is not worth its
// runs, as unused gas costs nothing.
func (d *Discovery) enoughGas(ctx context.Context, searched uint64) (uint64, error) {
	tx, used := *d.Tx, d.Runs[0].GasUsed
	// Refunds hide up to a fifth of the gas, and each frame keeps a 64th.
	for tx.Gas = used*4/3 + params.CallStipend; tx.Gas < d.Tx.Gas && d.Work < searched+d.MaxWork(); tx.Gas += tx.Gas / 2 {
		if intent.Work(tx.Gas) < min(searched*3/2, d.MaxWork()) {
			continue
		}
		runs, _, err := d.try(ctx, Subject{Tx: &tx}, 0)
		if err != nil {
			return 0, err
		}
		// A contract that catches the failure of a call has other logs, and uses other gas.
		if len(runs) == sequence.BracketJoins && runs[sequence.BracketClose].Succeeded() {
			if run := &runs[sequence.BracketUser]; run.Succeeded() && len(run.Logs) == len(d.Runs[0].Logs) && run.GasUsed >= used*9/10 {
				return tx.Gas, nil
			}
		}
	}
	return d.Tx.Gas, nil
}

// trace is nil if the engines have recorded nothing.
func (d *Discovery) trace() (*client.Frame, error) {
	parts := map[uint64]*client.Frame{}
	for place, run := range d.Runs {
		if run == nil || len(run.Trace) == 0 {
			continue
		}
		chain, f := d.Plan.Places[place].Chain, new(client.Frame)
		if err := json.Unmarshal(run.Trace, f); err != nil {
			return nil, fmt.Errorf("reading the trace of chain %d: %w", chain, err)
		}
		parts[chain] = f
	}
	return MergeCall(&d.Plan, parts), nil
}
