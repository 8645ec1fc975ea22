package superroot

import (
	"context"
	"fmt"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// This keeps super roots right where a part of the history has come from another node.

type outputs = map[eth.ChainID]eth.OutputWithRequiredL1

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
