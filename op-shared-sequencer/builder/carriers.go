package builder

import (
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// What an attempt at synchronous calls needs of its Relayer and its Checker. Without these it waits for another leader.
type (
	carrierSigner interface {
		Call(chain sequence.ChainID, header engine.Header, nonce uint64, call engine.Call) ([]byte, error)
	}
	carrierChecker interface {
		Logs(chain sequence.ChainID) (logs, executing int)
		ApplyTogether(parts []executor.Part) error
	}
)

// waits is the failure of calls that another slot, or another leader, may execute.
func waits(chain uint64, format string, args ...any) *failure {
	return blameless(bundlepool.Failure{Item: -1, Chain: sequence.ChainID(chain), Reason: fmt.Sprintf(format, args...)})
}

// tornApart is why carriers that have lost their fellows are not completed: they execute messages that are gone.
const tornApart = "its remaining blocks have yet to be replaced"

func aborted(item int, abort *synccall.Abort) *failure {
	return &failure{Failure: bundlepool.Failure{
		Item: item, Chain: sequence.ChainID(abort.Chain), Reason: abort.Explain(bundlepool.RevertReason), ReturnData: abort.Data,
	}}
}

func (a *attempt) canCarry() error {
	_, signs := a.Relayer.(carrierSigner)
	if _, checks := a.Check.(carrierChecker); !signs || !checks {
		return waits(0, "this operator has no relayer key")
	}
	return nil
}

// discovery begins the search for a plan on some chains. An item's payer answers for its gas.
func (a *attempt) discovery(s synccall.Subject, item int, from common.Address, chains ...uint64) *synccall.Discovery {
	d := &synccall.Discovery{Subject: s, From: from, Reach: a.reach, Plan: synccall.Plan{Time: uint64(a.Slot)}}
	d.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		return a.probe(ctx, item, chain, call)
	}
	for _, id := range chains {
		d.Plan.Places = append(d.Plan.Places, a.place(sequence.ChainID(id)))
	}
	return d
}

// place is that of a chain's next log.
func (a *attempt) place(chain sequence.ChainID) synccall.Place {
	at := synccall.Place{Chain: uint64(chain), Number: a.Blocks[chain].Session.Header().Number}
	if checker, ok := a.Check.(carrierChecker); ok {
		logs, _ := checker.Logs(chain)
		at.LogIndex = uint32(logs)
	}
	return at
}

// carrierTip is the same in every run of a carrier, as contracts can read it. So it cannot depend on the carrier's final size.
func (a *attempt) carrierTip(chain uint64) *big.Int {
	var c room.Claim
	if a.bill != nil {
		c = a.bill.on(sequence.ChainID(chain)).Claim
	}
	c.Size, c.Relays = c.Plus(usualRelay), c.Relays+1
	return a.tip(sequence.ChainID(chain), c)
}

func (a *attempt) probe(ctx context.Context, item int, chain uint64, call engine.Call) (engine.Probed, error) {
	if err := a.late(-1, sequence.ChainID(chain), "its calls did"); err != nil {
		return engine.Probed{}, err
	}
	if a.OutOfTime != nil {
		ctx = engine.Hurried(ctx, a.OutOfTime)
	}
	call.Tip = a.carrierTip(chain)
	run, err := engine.Probe(ctx, a.Blocks[sequence.ChainID(chain)].Session, call)
	if errors.Is(err, engine.ErrCannotProbe) {
		return run, waits(chain, "%v", err)
	} else if err != nil {
		return run, &ChainError{sequence.ChainID(chain), fmt.Errorf("finding calls between chains: %w", err)}
	}
	calls := append([]engine.Call{call}, call.Then...)
	for i, r := range append([]engine.Probed{run}, run.Then...) {
		if a.used[item] += r.GasUsed; r.Err != nil {
			return run, a.refused(item, chain, calls[min(i, len(calls)-1)], r.Err)
		}
	}
	return run, nil
}

// refused is the failure of a probe that its block does not take.
func (a *attempt) refused(item int, chain uint64, call engine.Call, why error) *failure {
	f := waits(chain, "its transaction of %d gas cannot be included: %v", call.Gas, why)
	tx := types.NewTx(&types.DynamicFeeTx{Gas: call.Gas, Data: call.Data, AccessList: call.AccessList})
	if call.Raw != nil && tx.UnmarshalBinary(call.Raw) == nil {
		f.Item, f.TxHash, f.Reason = item, tx.Hash(), fmt.Sprintf("cannot be included: %v", why)
	}
	if engine.NoRoom(why) && a.bill != nil {
		a.crowdedBy(f.Chain, tx)
	}
	a.Refusal, f.retry, f.Blameless = why, engine.MayFitLater(why), a.crowded
	return f
}

// carry runs all transactions of a plan, for a bracketed item or else for an intent, and returns what the relayer has gained.
// Its error may be a *synccall.Abort.
func (a *attempt) carry(ctx context.Context, d *synccall.Discovery, index int, it *sequence.BundleItem) (gained *big.Int, _ error) {
	first, gained := len(a.steps), new(big.Int)
	for place, at := range d.Plan.Places {
		calls, err := d.Plan.Part(d.Subject, place)
		if err != nil {
			return nil, err
		}
		if it == nil {
			index = place
		}
		for _, call := range calls {
			var r engine.TxResult
			step := sequence.Step{Chain: sequence.ChainID(at.Chain), Relay: true, Carrier: it != nil}
			if call.Raw != nil {
				step = stepOf(it)
				r, err = a.execute(ctx, index, it, call.Raw)
			} else {
				r, err = a.carrier(ctx, index, step.Chain, call, gained)
			}
			if err != nil {
				return nil, err
			}
			a.record(index, step, r)
		}
	}
	steps, results := a.steps[first:], a.results[first:]
	if i := d.Plan.Ran(steps, results); i >= 0 {
		return nil, &synccall.Abort{
			Chain: uint64(steps[i].Chain), Reason: "the chain has no router, or its part ran differently than when it was tried", Data: results[i][0].ReturnData,
		}
	}
	return gained, a.checkTogether(steps, results)
}

// carrier signs and runs one, and adds what the relayer gains by it. Its balance tells that whole: L1 data, the operator fee,
// and what the router pays.
func (a *attempt) carrier(ctx context.Context, index int, chain sequence.ChainID, call engine.Call, gained *big.Int) (r engine.TxResult, _ error) {
	session := a.Blocks[chain].Session
	broken := func(err error) error { return &ChainError{chain, fmt.Errorf("executing a carrier: %w", err)} }
	if err := a.late(-1, chain, "its calls did"); err != nil {
		return r, err
	}
	before, err := session.Account(ctx, a.Relayer.Address())
	if err != nil {
		return r, broken(err)
	}
	signer, _ := tipping(a.Relayer, a.carrierTip(uint64(chain))).(carrierSigner) // canCarry has checked that
	raw, err := signer.Call(chain, session.Header(), before.Nonce, call)
	if err != nil {
		return r, broken(err)
	}
	if r, err = a.billed(ctx, index, a.Blocks[chain], raw, true); err != nil {
		return r, broken(err)
	}
	a.used[index] += r.GasUsed
	if call.Value != nil && call.Value.Cmp(before.Balance) > 0 {
		f := waits(uint64(chain), "%d wei come home, which is more than the operator can advance: bring less, or send an intent", call.Value)
		f.Blameless = false
		return r, f
	}
	if f := a.cannotTip(chain, r.Err); f != nil {
		return r, f
	}
	if r.Err != nil { // the probes have fitted, so the relayer lacks ether
		return r, waits(uint64(chain), "the operator's transaction cannot be included: %v", r.Err)
	}
	after, err := session.Account(ctx, a.Relayer.Address())
	if err != nil {
		return r, broken(err)
	}
	if a.Metrics != nil {
		a.Metrics.RelayerBalance(chain, after.Balance)
	}
	gained.Add(gained, after.Balance).Sub(gained, before.Balance)
	return r, nil
}

// checkTogether checks the messages of a plan's steps.
func (a *attempt) checkTogether(steps []sequence.Step, results [][]engine.TxResult) error {
	parts := make([]executor.Part, len(steps))
	for i, st := range steps {
		txs, err := Checked(results[i])
		if err != nil {
			return &ChainError{st.Chain, err}
		}
		parts[i] = executor.Part{Chain: st.Chain, Tx: txs[0]}
	}
	checker, _ := a.Check.(carrierChecker) // canCarry has checked that
	err := checker.ApplyTogether(parts)
	if bad, ok := errors.AsType[*executor.MessageError](err); ok {
		// A contract can execute a declared message too early, or one of a failing call, and a bracketed transaction any. Other objections pass.
		f := waits(0, "%v", bad)
		f.retry = bad.Rule != executor.RuleExists && bad.Rule != executor.RuleOrder
		if steps[0].Carrier && bad.Tx == results[sequence.BracketUser][0].Hash {
			f.retry = passing(bad)
		}
		return f
	}
	return err
}

// CheckMessages checks those of a piece of work that another operator has led. Only the steps of one plan may execute messages
// of later steps.
func CheckMessages(logs *executor.Slot, work []sequence.Step, txs [][]executor.Tx) (err error) {
	for first, steps := range sequence.Executions(work) {
		if !planned(steps) {
			err = logs.Apply(steps[0].Chain, txs[first])
		} else {
			parts := make([]executor.Part, len(steps))
			for i, st := range steps {
				parts[i] = executor.Part{Chain: st.Chain, Tx: txs[first+i][0]}
			}
			err = logs.ApplyTogether(parts)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// planned says whether one of sequence.Executions is an intent or a bracket.
func planned(steps []sequence.Step) bool { return steps[0].Carrier || steps[0].Intent() != nil }

// admitPlans checks the intent or the brackets in a bundle's well-formed steps, and returns the check of their results.
func (v *Review) admitPlans(work []sequence.Step) (func([][]engine.TxResult) error, error) {
	hash, plans := work[0].Bundle, map[int]*synccall.Plan{}
	for first, steps := range sequence.Executions(work) {
		if !planned(steps) {
			continue
		}
		for _, st := range steps {
			if !v.Blocks[st.Chain].Synchronous {
				return nil, fmt.Errorf("%w: bundle %s has carriers, and chain %s has not opted in to synchronous calls", ErrBundle, hash, st.Chain)
			}
		}
		var err error
		if plans[first], err = synccall.Check(steps); err != nil {
			return nil, fmt.Errorf("%w: bundle %s: %w", ErrBundle, hash, err)
		}
	}
	return func(results [][]engine.TxResult) error {
		for first, steps := range sequence.Executions(work) {
			if plans[first] == nil {
				continue
			}
			if i := plans[first].Ran(steps, results[first:]); i >= 0 {
				return fmt.Errorf("%w: the carrier %s of bundle %s failed on chain %s, or found no router", ErrBundle, results[first+i][0].Hash, hash, steps[i].Chain)
			}
		}
		return nil
	}, nil
}
