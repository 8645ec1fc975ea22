package synccall

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/transfers"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/ethbridge"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Query asks what a call would do in a bracket, as eth_call does.
type Query struct {
	Chain uint64
	// Call has the fields of eth_call. Without Gas it gets plenty.
	Call engine.Call
	// Earlier are the sender's waiting transactions, which run first, each without a bracket.
	Earlier []*types.Transaction
	// Sent says that the sender has signed the call. It and EstimateGas hold the call to the rules of a transaction.
	Sent bool
	// EstimateGas asks for Answer.Gas, and Trace for Answer.Trace and Answer.Budget.
	EstimateGas, Trace bool
	// On, if set, answers in place of the newest agreed state.
	On Querier
	// Guard, if set, makes each call to a chain's engine. It may end the call with engine.ErrUnavailable.
	Guard func(ctx context.Context, chain uint64, call func(context.Context) error) error
}

// Reads says that the query stands for no transaction.
func (q *Query) Reads() bool { return !q.Sent && !q.EstimateGas }

// MaxReadGas is the most that a read gets on its home chain. op-geth and op-reth give an eth_call as much by default.
const MaxReadGas = 50_000_000

// Strains says that a run may have lacked gas. Its status does not tell, as a contract can catch a call that has run out, with
// the 64th that each frame keeps.
func Strains(used, limit uint64) bool { return used > limit/2 }

// Refusals of a query that has waited for a chain. They are answers, so that only the work so far is charged.
var (
	ErrChainAway = errors.New("a chain that it calls does not answer at the moment: try again")
	ErrTooSlow   = errors.New("simulation took longer than it may: try again")
	// ErrAside is for a chain whose blocks are built in the background. Its users can have receipts of which simulations have not
	// heard, and its slow client gets no more work.
	ErrAside = errors.New("is set aside while its client is slow: try again")
)

// Querier answers queries.
type Querier interface {
	Query(ctx context.Context, q Query) (*Answer, error)
}

// Answer is the outcome of a Query.
type Answer struct {
	// Refused says why a block would not take the call or a carrier, as engine.TxResult.Err does, or is ErrEffectsUnknown. Only Work and
	// AskedLast are set then.
	Refused error
	// AskedLast is the chain that a refused query has needed last.
	AskedLast uint64
	// Remote says that it has called another chain, or tried to. Chains are those of its plan, its own first.
	Remote bool
	Chains []uint64
	// Aborted says that it has failed by a rule of synchronous calls, and by no contract's revert.
	Succeeded, Aborted bool
	ReturnData         []byte // or what it has reverted with
	Reason             string // of a failure, in one line
	GasUsed            uint64
	// Strained says that more gas on the home chain might change the answer.
	Strained bool
	// Abort is why a transaction would run alone, whatever comes of that.
	Abort *Abort
	// Gas is a limit with which it succeeds, and with which a leader searches for long enough.
	Gas uint64
	// Needs are those of a transaction that makes the call, if it was held to such rules.
	Needs *fees.Measure
	// Dropped says that such a transaction would get no receipt: see Insists, and Abort.Apart.
	Dropped bool
	// BridgesEther says that such a transaction would move ether between chains.
	BridgesEther bool
	// Transfers are those that it would make by the bridges.
	Transfers []transfers.Transfer
	Sender    engine.Account // of a call that is Sent, before Earlier
	Trace     *client.Frame  // over all chains, without the router's frames
	Budget    *client.Budget // beside the Trace of a remote call
	Work      uint64         // gas that finding the answer took
}

// Answer runs the discovery of a query's transaction. revertReason is that of Abort.Explain.
func (d *Discovery) Answer(ctx context.Context, q Query, revertReason func([]byte) string) (*Answer, error) {
	d.reading = q.Reads()
	if q.Trace {
		ctx = engine.Traced(ctx)
	}
	err := d.Run(ctx)
	searched := d.Work
	d.Work = 0
	if q.Trace || !d.reading || d.Plan.Gas > usualGas { // a leader runs these for real
		for place := 1; place < len(d.Runs) && err == nil; place++ {
			err = d.Complete(ctx, uint8(place))
		}
	}
	d.Work += searched
	if errors.Is(err, ErrEffectsUnknown) {
		return &Answer{Refused: err, Work: d.Work}, nil
	}
	abort, aborted := errors.AsType[*Abort](err)
	if err != nil && !aborted {
		return nil, err
	}
	a := &Answer{Remote: aborted || len(d.Plan.Tape) > 0}
	if q.Trace {
		a.Budget = d.Budget(err, nil)
	}
	if aborted && d.reading && abort.spent > 0 {
		abort.limit, err = d.lacksGas(ctx, abort.spent)
		if err != nil {
			return nil, err
		}
	}
	for _, at := range d.Plan.Places {
		a.Chains = append(a.Chains, at.Chain)
	}
	run, tried := d.Runs[0], cmp.Or(d.Runs[0], new(engine.Probed)).GasUsed
	d.alone = aborted || len(d.Plan.Tape) == 0
	if d.alone {
		if run, err = d.rerun(ctx, *d.Tx); err != nil {
			return nil, err
		}
		if !aborted && d.Runs[0].Succeeded() && !run.Succeeded() {
			aborted, abort = true, &Abort{Reason: "it calls the router's tip(), but no other chain: tip only beside a remote call"}
		}
		a.Dropped = aborted && abort.drops(run.Succeeded(), d.Tx.AccessList)
	}
	a.Abort = abort
	a.Strained = Strains(max(tried, run.GasUsed), d.Tx.Gas)
	// A read that is only too large for one call would get what its catches make of that.
	readTooLarge := aborted && d.reading && abort.limit
	abortDecides := aborted && (a.Dropped || abort.Reverted || readTooLarge)
	if !aborted || run.Succeeded() && !abortDecides {
		a.Succeeded, a.ReturnData, a.GasUsed = run.Succeeded(), run.ReturnData, run.GasUsed
		d.Runs[0], abort = run, &Abort{Reason: run.Halt, Data: run.ReturnData, Reverted: true}
	}
	if !a.Succeeded {
		a.Aborted, a.Reason, a.ReturnData = !abort.Reverted, strings.TrimPrefix(abort.Explain(revertReason), "reverted: "), abort.Data
	} else if q.EstimateGas {
		if a.Gas, err = d.enoughGas(ctx, max(run.GasUsed, tried), searched); err != nil {
			return nil, err
		}
	}
	if !d.reading {
		if aborted { // it runs alone, however soon a leader ends its search
			searched = 0
		}
		if a.Needs, err = d.measure(run, searched); err != nil {
			return nil, err
		}
	}
	if a.Succeeded {
		d.noteBridging(a)
	}
	a.Work = d.Work
	a.Trace, err = d.trace()
	return a, err
}

// noteBridging goes by the runs that the blocks would have.
func (d *Discovery) noteBridging(a *Answer) {
	runs := d.Runs
	if d.alone {
		runs = runs[:1]
	}
	for place, run := range runs {
		if run == nil {
			continue
		}
		a.BridgesEther = a.BridgesEther || slices.ContainsFunc(run.Logs, ethbridge.Moves)
		a.Transfers = append(a.Transfers, transfers.InLogs(sequence.ChainID(d.Plan.Places[place].Chain), run.Logs)...)
	}
}

// rerun runs a transaction as its block would, once the search has ended. It has failed if its bracket has.
func (d *Discovery) rerun(ctx context.Context, tx engine.Call) (*engine.Probed, error) {
	if d.alone {
		run, err := d.Probe(ctx, d.Plan.Places[0].Chain, tx)
		d.Work += run.GasUsed
		return &run, err
	}
	runs, _, err := d.try(ctx, Subject{Tx: &tx}, 0)
	if len(runs) < sequence.BracketJoins || !runs[sequence.BracketClose].Succeeded() {
		return new(engine.Probed), err
	}
	return &runs[sequence.BracketUser], err
}

// Replay runs an answered transaction once more, with its carriers if it has any, as the blocks would. It is for a Probe that keeps
// what it runs, and returns the transaction's own run.
func (d *Discovery) Replay(ctx context.Context) (*engine.Probed, error) {
	own, err := d.rerun(ctx, *d.Tx)
	for place := 1; place < len(d.Plan.Places) && !d.alone && err == nil; place++ {
		_, _, err = d.try(ctx, d.Subject, uint8(place))
	}
	return own, err
}

// enoughGas returns a gas limit with which the transaction does what it has done with its own. The least one is not worth its
// runs, as unused gas costs nothing.
func (d *Discovery) enoughGas(ctx context.Context, least, searched uint64) (uint64, error) {
	tx, used := *d.Tx, d.Runs[0].GasUsed
	// Refunds hide up to a fifth of the gas, and each frame keeps a 64th.
	for tx.Gas = least*4/3 + params.CallStipend; tx.Gas < d.Tx.Gas && d.Work < searched+d.MaxWork(); tx.Gas += tx.Gas / 2 {
		if intent.Work(tx.Gas) < min(searched*3/2, d.MaxWork()) {
			continue
		}
		run, err := d.rerun(ctx, tx)
		if err != nil {
			return 0, err
		}
		// A contract that catches the failure of a call has other logs, and uses other gas.
		if run.Succeeded() && len(run.Logs) == len(d.Runs[0].Logs) && run.GasUsed >= used*9/10 {
			return tx.Gas, nil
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
