package rpc

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SendIntent is sharedseq_sendIntent: it adds a signed intent to the pool, as a bundle.
//
//	params: [Intent]
//	result: {"bundleHash": "0x…", "expirySlot": "0x65f0c1a0"}
func (m *methods) SendIntent(ctx context.Context, in intent.Intent) (*SendResult, error) {
	in = *in.OnWire()
	if err := in.Check(); err != nil {
		return nil, invalidParams("intent: %v", err)
	}
	b := sequence.IntentBundle(&in)
	if err := reach(ctx, b.Chains()...); err != nil {
		return nil, err
	}
	return m.api.Send(b)
}

// SimulateIntent is sharedseq_simulateIntent: what an intent would do on the chains' present heads, and the chains, gas and
// fee that it needs. It checks no signature, nonce or deadline, and no deposit for the fee.
//
//	params: [Intent], of which user and calls suffice; then optionally {"trace": true}
//	result: IntentSimulation
func (m *methods) SimulateIntent(ctx context.Context, in intent.Intent, opts *client.SimulateOptions) (*client.IntentSimulation, error) {
	in = *in.OnWire()
	namesGas := in.Gas != 0
	t, items, err := m.api.estimate(ctx, &in)
	if err != nil {
		return nil, err
	}
	out, err := newIntentSimulation(&in, t)
	if err == nil && opts != nil && opts.Trace {
		out.Trace, err = mergedTrace(&in, t.Estimate.Plan, items)
	}
	if err != nil {
		return nil, toRPC(err)
	}
	out.Warnings = warnings(items)
	out.Budget = t.budget(namesGas)
	if !out.Success {
		return out, nil
	}
	gas, err := m.api.trials(&in).lean(ctx, t)
	out.Gas = hexutil.Uint64(gas)
	return out, err
}

// Call is sharedseq_call: eth_call for a contract that calls other chains, all at the newest agreed slot.
//
//	params: [{"chainId": "0x385", "to": "0x…", "data": "0x…"}]   // optional: "from", "version"
//	result: "0x…"
func (m *methods) Call(ctx context.Context, args client.CallArgs) (hexutil.Bytes, error) {
	if args.Version == 2 {
		return m.api.callAsAccount(ctx, args)
	}
	if args.Version > 2 {
		return nil, invalidParams("version is %d, expected 1 or 2", args.Version)
	}
	in := &intent.Intent{User: args.From, Payer: args.From, Calls: []intent.Call{{ChainID: uint64(args.ChainID), To: args.To, Data: args.Data}}}
	t, items, err := m.api.estimate(ctx, in)
	if err != nil {
		return nil, err
	}
	lacksFirst := t.Failed != nil && strings.Contains(t.Failed.Reason, synccall.NoFirstRouter)
	second := lacksFirst || t.revertsWith("NotInExecution()")
	for _, f := range frames(items) { // the contract may have caught that
		second = second || turnedAway(f, intent.RouterV2)
	}
	if second && args.Version == 0 {
		return m.api.callAsAccount(ctx, args)
	}
	if t.Failed != nil {
		return nil, reverted(t.Failed.Reason, t.Failed.ReturnData)
	}
	results, err := synccall.Results(t.Items[0].ReturnData)
	if err != nil {
		return nil, toRPC(err)
	}
	return results[0], nil
}

// callAsAccount is Call with the second router.
func (a *API) callAsAccount(ctx context.Context, args client.CallArgs) (hexutil.Bytes, error) {
	if err := reach(ctx, args.ChainID); err != nil {
		return nil, err
	}
	answer, err := a.Query(ctx, synccall.Query{Chain: uint64(args.ChainID), Call: engine.Call{From: args.From, To: args.To, Data: args.Data}})
	switch {
	case err != nil:
		return nil, err
	case errors.Is(answer.Refused, synccall.ErrTooSlow):
		return nil, &Error{Code: CodeBusy, Message: answer.Refused.Error()}
	case errors.Is(answer.Refused, synccall.ErrChainAway), errors.Is(answer.Refused, synccall.ErrAside):
		return nil, &Error{Code: CodeUnavailable, Message: answer.Refused.Error()}
	case answer.Refused != nil:
		return nil, reverted(answer.Refused.Error(), nil)
	case !answer.Succeeded:
		return nil, reverted(answer.Reason, answer.ReturnData)
	}
	return answer.ReturnData, nil
}

func reverted(reason string, data []byte) error {
	return &client.Reverted{Message: "execution reverted: " + reason, Data: data}
}

// estimate simulates an intent with its gas, or else with any that works. The items have the carriers' traces.
func (a *API) estimate(ctx context.Context, in *intent.Intent) (t trial, _ []Item, err error) {
	if ctx = engine.Traced(ctx); in.Gas != 0 {
		t, err = a.trials(in)(ctx, in.Gas)
	} else {
		t, err = a.trials(in).working(ctx)
	}
	if err != nil {
		return t, nil, err
	}
	traced := &Simulation{Items: newItems(t.Items)}
	if err := addTraces(traced, t.BundleResult); err != nil {
		return t, nil, toRPC(err)
	}
	return t, traced.Items, nil
}

// trials simulate an intent, and add the chains that it reaches.
func (a *API) trials(in *intent.Intent) tryGas {
	for _, c := range in.Calls {
		in.Reach(c.ChainID)
	}
	return func(ctx context.Context, gas uint64) (trial, error) {
		for in.Gas, in.Fee = gas, nil; ; {
			if err := in.Check(); err != nil {
				return trial{}, invalidParams("intent: %v", err)
			}
			in.Deadline = uint64(a.pool.Slot()) + a.cfg.DefaultSlots*a.cfg.SlotSeconds
			res, err := a.simulate(ctx, sequence.IntentBundle(in))
			switch {
			case err != nil:
				return trial{}, err
			case res.Estimate == nil:
				return trial{}, toRPC(fmt.Errorf("%w: this node simulates no intents", ErrUnavailable))
			case res.Estimate.Needs == 0:
				return trial{res, gas}, nil
			}
			in.Reach(uint64(res.Estimate.Needs))
		}
	}
}

// unsimulatedGas is more than paying the fee and checking a key's signature take, which a simulation leaves out.
const unsimulatedGas = 25_000

func newIntentSimulation(in *intent.Intent, res trial) (*client.IntentSimulation, error) {
	out := &client.IntentSimulation{Success: res.Failed == nil, Slot: hexutil.Uint64(res.Slot), Failure: newFailure(res.Failed)}
	for _, id := range in.Chains {
		out.Chains = append(out.Chains, hexutil.Uint64(id))
	}
	if !out.Success {
		return out, nil
	}
	results, err := synccall.Results(res.Items[0].ReturnData)
	if err != nil {
		return nil, err
	}
	for _, r := range results {
		out.Results = append(out.Results, r)
	}
	for _, it := range res.Items {
		out.Carriers = append(out.Carriers, client.Carrier{ChainID: hexutil.Uint64(it.Chain), GasUsed: hexutil.Uint64(it.GasUsed), Logs: it.Logs})
	}
	// State and prices may change until it is executed.
	_, all := res.used()
	fee := new(big.Int).Mul(res.Estimate.Cost, new(big.Int).SetUint64((all+unsimulatedGas)*3/2))
	out.Fee = (*hexutil.Big)(fee.Div(fee, new(big.Int).SetUint64(all)).Add(fee, common.Big1))
	return out, nil
}

// mergedTrace is nil if the engines have recorded nothing.
func mergedTrace(in *intent.Intent, encodedPlan []byte, items []Item) ([]Frame, error) {
	carriers := map[uint64]*Frame{}
	for _, it := range items {
		if it.Trace != nil {
			carriers[uint64(it.ChainID)] = it.Trace
		}
	}
	if len(carriers) == 0 {
		return nil, nil
	}
	plan, err := synccall.DecodePlan(encodedPlan)
	if err != nil {
		return nil, err
	}
	return synccall.Merge(in, plan, carriers), nil
}
