package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// What an attempt at an intent needs of its Relayer and its Checker. Without these it waits for another leader.
type (
	carrierSigner interface {
		Call(chain sequence.ChainID, header engine.Header, nonce uint64, call engine.Call) ([]byte, error)
	}
	carrierChecker interface {
		Logs(chain sequence.ChainID) (logs, executing int)
		ApplyTogether(parts []executor.Part) error
	}
)

// waits is the failure of an intent that another slot, or another leader, may execute.
func waits(chain uint64, format string, args ...any) *failure {
	return blameless(bundlepool.Failure{Item: -1, Chain: sequence.ChainID(chain), Reason: fmt.Sprintf(format, args...)})
}

// intent finds an intent's plan, and runs its carriers.
func (a *attempt) intent(ctx context.Context, in *intent.Intent) error {
	_, signs := a.Relayer.(carrierSigner)
	checker, checks := a.Check.(carrierChecker)
	switch {
	case len(a.kept) > 0: // they execute messages that are gone, and cannot be completed
		return waits(0, "its remaining blocks have yet to be replaced")
	case !signs || !checks:
		return waits(0, "this operator has no relayer key")
	}
	for _, id := range in.Chains {
		if !a.Blocks[sequence.ChainID(id)].Synchronous {
			return waits(id, "chain %d has not opted in to synchronous calls", id)
		}
	}
	d := a.discovery(in, a.Relayer.Address(), checker)
	if err := explained(in, d.Run(ctx)); err != nil {
		return err
	}
	parts, gained := make([]executor.Part, len(in.Chains)), new(big.Int)
	for place := range in.Chains {
		if err := a.carry(ctx, d, place, gained); err != nil {
			return err
		}
		txs, err := Checked(a.results[place])
		if err != nil {
			return &ChainError{a.steps[place].Chain, err}
		}
		parts[place] = executor.Part{Chain: a.steps[place].Chain, Tx: txs[0]}
	}
	if gained.Sign() < 0 {
		for place := range a.steps {
			if gained.Add(gained, a.surcharge(place)).Sign() >= 0 {
				return a.tooDear(a.steps[place].Chain)
			}
		}
		return &failure{Failure: bundlepool.Failure{Item: -1, Reason: fmt.Sprintf("its fee is %d wei, and its transactions cost the operator %d wei more: raise it",
			cmp.Or(in.Fee, common.Big0), gained.Neg(gained))}}
	}
	err := checker.ApplyTogether(parts)
	if bad, ok := errors.AsType[*executor.MessageError](err); ok {
		// A contract can execute a declared message too early, or one of a failing call. Other objections pass.
		f := waits(0, "%v", bad)
		f.retry = bad.Rule != executor.RuleExists && bad.Rule != executor.RuleOrder
		return f
	}
	return err
}

func (a *attempt) discovery(in *intent.Intent, from common.Address, checker carrierChecker) *synccall.Discovery {
	d := &synccall.Discovery{Intent: in, From: from, Probe: a.probe, Plan: synccall.Plan{Time: uint64(a.Slot)}}
	for _, id := range in.Chains {
		logs, _ := checker.Logs(sequence.ChainID(id))
		d.Plan.Places = append(d.Plan.Places, synccall.Place{Chain: id, Number: a.Blocks[sequence.ChainID(id)].Session.Header().Number, LogIndex: uint32(logs)})
	}
	return d
}

// carrierTip is the same in every run of a carrier, as contracts can read it. So it cannot depend on the carrier's final size.
func (a *attempt) carrierTip(chain uint64) *big.Int {
	return a.tip(sequence.ChainID(chain), room.Claim{Size: usualRelay, Relays: 1})
}

func (a *attempt) probe(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
	if err := a.late(-1, sequence.ChainID(chain), "the intent did"); err != nil {
		return engine.Probed{}, err
	}
	if a.OutOfTime != nil {
		ctx = engine.Hurried(ctx, a.OutOfTime)
	}
	call.Tip = a.carrierTip(chain)
	run, err := engine.Probe(ctx, a.Blocks[sequence.ChainID(chain)].Session, call)
	a.used[0] += run.GasUsed
	switch {
	case errors.Is(err, engine.ErrCannotProbe):
		return run, waits(chain, "%v", err)
	case err != nil:
		return run, &ChainError{sequence.ChainID(chain), fmt.Errorf("finding the calls of an intent: %w", err)}
	case run.Err != nil:
		f := waits(chain, "its transaction of %d gas cannot be included: %v", call.Gas, run.Err)
		if engine.NoRoom(run.Err) && a.bill != nil {
			a.crowdedBy(f.Chain, types.NewTx(&types.DynamicFeeTx{Gas: call.Gas, Data: call.Data, AccessList: call.AccessList}))
		}
		f.retry, f.Blameless = engine.MayFitLater(run.Err), a.crowded
		return run, f
	}
	return run, nil
}

// explained makes a failure of an abort, and returns other errors as they are.
func explained(in *intent.Intent, err error) error {
	abort, ok := errors.AsType[*synccall.Abort](err)
	if !ok {
		return err
	}
	reason, known := intent.Explain(abort.Data)
	if !known {
		reason = "reverted: " + bundlepool.RevertReason(abort.Data)
	}
	if abort.Reason != "" && len(abort.Data) > 0 {
		reason = abort.Reason + "; " + reason
	} else if abort.Reason != "" {
		reason = abort.Reason
	}
	return &failure{Failure: bundlepool.Failure{
		Item: slices.Index(in.Chains, abort.Chain), Chain: sequence.ChainID(abort.Chain), Reason: reason, ReturnData: abort.Data,
	}}
}

// carry signs and runs the carrier of a place, and adds what the relayer gains by it. Its balance tells that whole: L1
// data, the operator fee, and the intent's fee.
func (a *attempt) carry(ctx context.Context, d *synccall.Discovery, place int, gained *big.Int) error {
	id := d.Intent.Chains[place]
	chain := sequence.ChainID(id)
	session := a.Blocks[chain].Session
	broken := func(err error) error { return &ChainError{chain, fmt.Errorf("executing an intent: %w", err)} }
	if err := a.late(-1, chain, "the intent did"); err != nil {
		return err
	}
	call, err := d.Plan.Carrier(d.Intent, place)
	if err != nil {
		return err
	}
	before, err := session.Account(ctx, d.From)
	if err != nil {
		return broken(err)
	}
	signer, _ := tipping(a.Relayer, a.carrierTip(id)).(carrierSigner) // the attempt has checked that
	raw, err := signer.Call(chain, session.Header(), before.Nonce, call)
	if err != nil {
		return broken(err)
	}
	r, err := a.billed(ctx, place, a.Blocks[chain], raw, true)
	if err != nil {
		return broken(err)
	}
	a.used[0] += r.GasUsed
	if f := a.cannotTip(chain, r.Err); f != nil {
		return f
	}
	switch {
	case r.Err != nil: // the probes have fitted, so the relayer lacks ether
		return waits(id, "the operator's transaction cannot be included: %v", r.Err)
	case !r.Succeeded() || !d.Plan.Joined(r.Logs):
		return explained(d.Intent, &synccall.Abort{Chain: id, Reason: "the chain has no router, or its part ran differently than when it was tried", Data: r.ReturnData})
	}
	after, err := session.Account(ctx, d.From)
	if err != nil {
		return broken(err)
	}
	if a.Metrics != nil {
		a.Metrics.RelayerBalance(chain, after.Balance)
	}
	gained.Add(gained, after.Balance).Sub(gained, before.Balance)
	a.add(bundlepool.ItemResult{
		Item: place, Chain: chain, TxHash: r.Hash, BlockNumber: session.Header().Number, Status: r.Status, GasUsed: r.GasUsed, Logs: r.Logs,
	}, a.Slot)
	a.steps = append(a.steps, sequence.Step{Chain: chain, Relay: true, Transactions: [][]byte{raw}})
	a.results = append(a.results, []engine.TxResult{r})
	return nil
}

// Estimate finds out what an intent would do, whoever has signed it, and changes nothing. The result has an item for each
// chain that has run, also after a failure. It follows engine.Traced.
func (at *Attempt) Estimate(ctx context.Context, in *intent.Intent) (*bundlepool.BundleResult, error) {
	checker, ok := at.Check.(carrierChecker)
	if !ok {
		return nil, errors.New("estimating an intent: the executor does not count logs")
	}
	at.used = map[int]uint64{}
	d := (&attempt{Attempt: at}).discovery(in, synccall.Simulator, checker)
	err := d.Run(ctx)
	for place := 0; place < len(in.Chains) && err == nil; place++ {
		err = d.Complete(ctx, uint8(place))
	}
	found := &bundlepool.Estimate{Plan: d.Plan.Encode(), Work: d.Work, Cost: new(big.Int)}
	res := &bundlepool.BundleResult{Slot: at.Slot, Estimate: found}
	if abort, ok := errors.AsType[*synccall.Abort](err); ok {
		found.Needs = sequence.ChainID(abort.Needs)
	}
	if failed, ok := errors.AsType[*failure](explained(in, err)); ok {
		res.Failed = &failed.Failure
	} else if err != nil {
		return nil, err
	}
	for place, run := range d.Runs {
		if run == nil {
			continue
		}
		at := d.Plan.Places[place]
		res.Items = append(res.Items, bundlepool.ItemResult{
			Item: place, Chain: sequence.ChainID(at.Chain), BlockNumber: at.Number, Status: run.Status, GasUsed: run.GasUsed, Logs: run.Logs,
			ReturnData: run.ReturnData, Trace: run.Trace,
		})
		found.Cost.Add(found.Cost, cmp.Or(run.Cost, common.Big0))
	}
	return res, nil
}

// admitIntent checks the steps of an intent, which are well formed and whole.
func (v *Review) admitIntent(steps []sequence.Step) (checks, error) {
	hash, carriers := steps[0].Bundle, make([]*types.Transaction, len(steps))
	for i, st := range steps {
		if !v.Blocks[st.Chain].Synchronous {
			return checks{}, fmt.Errorf("%w: bundle %s has an intent, and chain %s has not opted in to synchronous calls", ErrBundle, hash, st.Chain)
		}
		carriers[i] = new(types.Transaction)
		if err := carriers[i].UnmarshalBinary(st.Transactions[0]); err != nil {
			return checks{}, fmt.Errorf("%w: the carrier of bundle %s on chain %s: %w", ErrBundle, hash, st.Chain, err)
		}
	}
	plan, err := synccall.Check(steps[0].Intent(), carriers)
	if err != nil {
		return checks{}, fmt.Errorf("%w: bundle %s: %w", ErrBundle, hash, err)
	}
	return checks{after: func(results [][]engine.TxResult) error {
		for i, res := range results {
			if !res[0].Succeeded() || !plan.Joined(res[0].Logs) {
				return fmt.Errorf("%w: the carrier %s of bundle %s failed on chain %s, or found no router", ErrBundle, res[0].Hash, hash, steps[i].Chain)
			}
		}
		return nil
	}}, nil
}
