package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// intentSeconds is how long a prepared intent is valid. It is short, because any leader may execute it until then.
const intentSeconds = 60

// PrepareIntent simulates an intent and fills in what it lacks, so that it can be signed: the chains that its calls reach,
// gas, fee, the user as payer, a random nonce, and a deadline in a minute. A fee or nonce is lacking if it is nil. Without
// chains, that of the first call has the deposit.
//
// If the intent would fail, it stays as it is, and the error is a *Reverted.
func (c *Client) PrepareIntent(ctx context.Context, in *intent.Intent) (*IntentSimulation, error) {
	out := *in
	out.Payer = cmp.Or(in.Payer, in.User)
	sim, err := c.SimulateIntent(ctx, &out, SimulateOptions{})
	if err != nil {
		return nil, err
	}
	if !sim.Success {
		failure := cmp.Or(sim.Failure, &Failure{})
		return sim, &Reverted{Message: "the intent would fail: " + failure.Reason, Data: failure.ReturnData}
	}
	out.Chains = slices.Clone(in.Chains)
	for _, id := range sim.Chains {
		out.Reach(uint64(id))
	}
	out.Gas = cmp.Or(in.Gas, uint64(sim.Gas))
	out.Fee = cmp.Or(in.Fee, (*big.Int)(sim.Fee))
	out.Deadline = cmp.Or(in.Deadline, uint64(sim.Slot)+intentSeconds)
	if in.Nonce == nil {
		var nonce [16]byte
		_, _ = rand.Read(nonce[:]) // it never fails
		out.Nonce = new(big.Int).SetBytes(nonce[:])
	}
	*in = out
	return sim, nil
}
