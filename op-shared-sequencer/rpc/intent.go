package rpc

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SendIntent is sharedseq_sendIntent: it adds a signed intent to the pool, as a bundle.
//
//	params: [Intent]
//	result: {"bundleHash": "0x…", "expirySlot": "0x65f0c1a0"}
func (m *methods) SendIntent(ctx context.Context, in intent.Intent) (*SendResult, error) {
	if err := m.api.Admit(ctx, costSend); err != nil {
		return nil, err
	}
	if err := in.Check(); err != nil {
		return nil, invalidParams("intent: %v", err)
	}
	return m.api.Send(sequence.IntentBundle(&in))
}

// SimulateIntent is sharedseq_simulateIntent: what an intent would do on the chains' present heads, and the chains, gas and
// fee that it needs. It checks no signature, nonce or deadline, and no deposit for the fee.
//
//	params: [Intent], of which user and calls suffice; then optionally {"trace": true}
//	result: IntentSimulation
func (m *methods) SimulateIntent(ctx context.Context, in intent.Intent, opts *client.SimulateOptions) (*client.IntentSimulation, error) {
	if err := m.api.Admit(ctx, costSimulate); err != nil {
		return nil, err
	}
	if opts != nil && opts.Trace {
		ctx = engine.Traced(ctx)
	}
	res, err := m.api.estimate(ctx, &in)
	if err != nil {
		return nil, err
	}
	out, err := newIntentSimulation(&in, res)
	if err != nil {
		return nil, toRPC(err)
	}
	return out, nil
}

// Call is sharedseq_call: eth_call for a contract that calls other chains, all at the newest agreed slot.
//
//	params: [{"chainId": "0x385", "to": "0x…", "data": "0x…"}]   // optional: "from"
//	result: "0x…"
func (m *methods) Call(ctx context.Context, args client.CallArgs) (hexutil.Bytes, error) {
	call := intent.Call{ChainID: uint64(args.ChainID), To: args.To, Data: args.Data}
	s, err := m.SimulateIntent(ctx, intent.Intent{User: args.From, Payer: args.From, Calls: []intent.Call{call}}, nil)
	if err != nil {
		return nil, err
	}
	if !s.Success {
		return nil, &client.Reverted{Message: "execution reverted: " + s.Failure.Reason, Data: s.Failure.ReturnData}
	}
	return s.Results[0], nil
}

// firstGas is tried for an intent that names none. Its transactions fit into blocks that are fairly full.
const firstGas = 1_500_000

// lacksGas says whether the router's error may pass with more gas. Calls that have used twice theirs are taken for capped.
func lacksGas(data []byte) bool {
	is := func(signature string) bool { return bytes.Equal(data, crypto.Keccak256([]byte(signature))[:4]) }
	return is("OverBudget()") || is("GasCapped()")
}

// estimate simulates an intent, and completes it: with its chains, and with more gas if it has named none.
func (a *API) estimate(ctx context.Context, in *intent.Intent) (*bundlepool.BundleResult, error) {
	named := in.Gas != 0
	in.Gas, in.Fee = cmp.Or(in.Gas, firstGas), nil
	for _, c := range in.Calls {
		in.Reach(c.ChainID)
	}
	for {
		if err := in.Check(); err != nil {
			return nil, invalidParams("intent: %v", err)
		}
		in.Deadline = uint64(a.pool.Slot()) + a.cfg.DefaultSlots*a.cfg.SlotSeconds
		res, err := a.simulate(ctx, sequence.IntentBundle(in))
		switch {
		case err != nil:
			return nil, err
		case res.Estimate == nil:
			return nil, toRPC(fmt.Errorf("%w: this node simulates no intents", ErrUnavailable))
		case res.Estimate.Needs != 0:
			in.Reach(uint64(res.Estimate.Needs))
		case res.Failed != nil && !named && in.Gas < intent.MaxGas && lacksGas(res.Failed.ReturnData):
			in.Gas = intent.MaxGas
		default:
			return res, nil
		}
	}
}

// unsimulatedGas is more than paying the fee and checking a key's signature take, which a simulation leaves out.
const unsimulatedGas = 25_000

func newIntentSimulation(in *intent.Intent, res *bundlepool.BundleResult) (*client.IntentSimulation, error) {
	out := &client.IntentSimulation{Success: res.Failed == nil, Slot: hexutil.Uint64(res.Slot), Failure: newFailure(res.Failed)}
	for _, id := range in.Chains {
		out.Chains = append(out.Chains, hexutil.Uint64(id))
	}
	var err error
	if out.Trace, err = mergedTrace(in, res); err != nil || !out.Success {
		return out, err
	}
	results, err := synccall.Results(res.Items[0].ReturnData)
	if err != nil {
		return nil, err
	}
	for _, r := range results {
		out.Results = append(out.Results, r)
	}
	var most, all uint64
	for _, it := range res.Items {
		most, all = max(most, it.GasUsed), all+it.GasUsed
		out.Carriers = append(out.Carriers, client.Carrier{ChainID: hexutil.Uint64(it.Chain), GasUsed: hexutil.Uint64(it.GasUsed), Logs: it.Logs})
	}
	// Refunds hide up to a fifth of the gas. State and prices may change until it is executed.
	out.Gas = hexutil.Uint64(min(most*3/2, intent.MaxGas))
	fee := new(big.Int).Mul(res.Estimate.Cost, new(big.Int).SetUint64((all+unsimulatedGas)*3/2))
	out.Fee = (*hexutil.Big)(fee.Div(fee, new(big.Int).SetUint64(all)).Add(fee, common.Big1))
	return out, nil
}

// mergedTrace is nil if the engines have recorded nothing.
func mergedTrace(in *intent.Intent, res *bundlepool.BundleResult) ([]Frame, error) {
	traced := &Simulation{Items: make([]Item, len(res.Items))}
	if err := addTraces(traced, res); err != nil {
		return nil, err
	}
	carriers := map[uint64]*Frame{}
	for i, it := range res.Items {
		if trace := traced.Items[i].Trace; trace != nil {
			carriers[uint64(it.Chain)] = trace
		}
	}
	if len(carriers) == 0 {
		return nil, nil
	}
	plan, err := synccall.DecodePlan(res.Estimate.Plan)
	if err != nil {
		return nil, err
	}
	return synccall.Merge(in, plan, carriers), nil
}
