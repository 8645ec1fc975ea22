package superroot

import (
	"context"
	"fmt"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
)

// These keep super roots right where a part of the history has come from another node.

type outputs = map[eth.ChainID]eth.OutputWithRequiredL1

// requiredL1 corrects the L1 block of a result that was verified in a gap of a SafeDB, once the gap is filled. Any other
// result keeps its own, as upstream's does: the verifier took that from the same records.
func (s *Superroot) requiredL1(ctx context.Context, result interop.VerifiedResult, optimistic outputs) (eth.BlockID, error) {
	verified := result.L1Inclusion
	if len(optimistic) != len(s.chains) {
		return verified, nil
	}
	var latest eth.BlockID
	for _, o := range optimistic {
		if o.RequiredL1.Number >= latest.Number {
			latest = o.RequiredL1
		}
	}
	if latest.Number >= verified.Number {
		return verified, nil
	}
	// After an L1 reorg the records can be of other blocks, until the verifier has taken the result back.
	for id, chain := range s.chains {
		block, _, err := chain.OptimisticAt(ctx, result.Timestamp)
		if err != nil {
			return eth.BlockID{}, fmt.Errorf("safe block of chain %s at %d: %w", id, result.Timestamp, err)
		}
		if block != result.L2Heads[id] {
			return verified, nil
		}
	}
	return latest, nil
}

// canonical returns a copy in which blocks that were found invalid have made way for their replacements. Upstream
// knows of no such block before its verifier's first result.
func (s *Superroot) canonical(ctx context.Context, timestamp uint64, optimistic outputs) (outputs, error) {
	all := make(outputs, len(optimistic))
	for id, o := range optimistic {
		chain := s.chains[id]
		number, err := chain.TimestampToBlockNumber(ctx, timestamp)
		if err != nil {
			return nil, err
		}
		replaced, err := chain.IsDenied(number, o.Output.BlockHash)
		if err == nil && replaced {
			o.Output, err = chain.OutputV0AtBlockNumber(ctx, number)
		}
		if err != nil {
			return nil, fmt.Errorf("canonical block %d of chain %s: %w", number, id, err)
		}
		o.OutputRoot = eth.OutputRoot(o.Output)
		all[id] = o
	}
	return all, nil
}
