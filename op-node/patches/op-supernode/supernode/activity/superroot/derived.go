package superroot

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
)

// asDerived returns a result with the L1 block that the chains' records name now, which is an earlier one once a gap is filled.
// It is ethereum.NotFound unless all the result's blocks are safe now: the verifier can take a void result back only when
// derivation has come by again, which may take hours.
func (s *Superroot) asDerived(ctx context.Context, result interop.VerifiedResult, optimistic outputs) (interop.VerifiedResult, error) {
	result.L1Inclusion = eth.BlockID{}
	for id, chain := range s.chains {
		verified, member := result.L2Heads[id]
		if !member {
			continue // composeVerifiedData refuses such a result
		}
		o, derived := optimistic[id]
		if !derived {
			return result, ethereum.NotFound
		}
		if o.Output.BlockHash != verified.Hash { // the optimistic block may be one that was replaced as invalid
			block, _, err := chain.OptimisticAt(ctx, result.Timestamp)
			if err != nil {
				return result, fmt.Errorf("safe block of chain %s at %d: %w", id, result.Timestamp, err)
			}
			if block != verified {
				return result, ethereum.NotFound
			}
		}
		if o.RequiredL1.Number >= result.L1Inclusion.Number {
			result.L1Inclusion = o.RequiredL1
		}
	}
	return result, nil
}
