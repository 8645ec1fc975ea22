package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// intentSeconds is how long a prepared intent is valid. It is short, because any leader may execute it until then.
const intentSeconds = 60

// DefaultMaxFee is the most wei, 0.005 ether, that the client lets an operator's word cost.
const DefaultMaxFee = 5e15

// PrepareIntent is PrepareIntentUpTo with DefaultMaxFee, or with the intent's own fee if it has one.
func (c *Client) PrepareIntent(ctx context.Context, in *intent.Intent) (*IntentSimulation, error) {
	return c.PrepareIntentUpTo(ctx, in, cmp.Or(in.Fee, big.NewInt(DefaultMaxFee)))
}

// PrepareIntentUpTo simulates an intent and fills in what it lacks, so that it can be signed: the second router, the chains
// that its calls reach, gas, fee, the user as payer, a random nonce, and a deadline in a minute. A fee or nonce is lacking if
// it is nil. Without chains, that of the first call has the deposit.
//
// After an error the intent is as it was. That is a *Reverted if it would fail, and intent.ErrFeeTooHigh above maxFee.
func (c *Client) PrepareIntentUpTo(ctx context.Context, in *intent.Intent, maxFee intent.MaxFee) (*IntentSimulation, error) {
	out := *in
	out.SetDefaultVersion()
	out.Payer = cmp.Or(in.Payer, in.User)
	// The home chain is part of the user's identity, so the operator must not choose it.
	out.Chains = slices.Clone(in.Chains)
	for _, call := range in.Calls {
		out.Reach(call.ChainID)
	}
	sim, err := c.SimulateIntent(ctx, &out, SimulateOptions{})
	if err != nil {
		return nil, err
	}
	if !sim.Success {
		failure := cmp.Or(sim.Failure, &Failure{})
		return sim, &Reverted{Message: "the intent would fail: " + failure.Reason, Data: failure.ReturnData}
	}
	for _, id := range sim.Chains {
		out.Reach(uint64(id))
	}
	out.Gas = cmp.Or(in.Gas, uint64(sim.Gas))
	out.Fee = cmp.Or(in.Fee, (*big.Int)(sim.Fee))
	if err := out.CheckFee(maxFee); err != nil {
		return sim, fmt.Errorf("%w: ask another operator, or give PrepareIntentUpTo a higher maxFee (changelog of v0.2.0, step 3 for apps)", err)
	}
	if in.Deadline == 0 {
		if err := checkClock(sim.Slot, "the intent a deadline"); err != nil {
			return sim, err
		}
		out.Deadline = uint64(sim.Slot) + intentSeconds
	}
	if in.Nonce == nil {
		var nonce [16]byte
		_, _ = rand.Read(nonce[:]) // it never fails
		out.Nonce = new(big.Int).SetBytes(nonce[:])
	}
	*in = out
	return sim, nil
}
