package l1

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum"

	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Tip is L1 with its newest blocks. A driver hides those, counting from the head that it has last heard of.
type Tip struct {
	Blocks        sequencing.L1Blocks
	Confirmations uint64 // that the driver waits for. With 0, Blocks is not used
}

func (v *View) atTip(ctx context.Context, number uint64) (eth.L1BlockRef, error) {
	return Ask(ctx, v.Watch, v.blockTime, func(ctx context.Context) (eth.L1BlockRef, error) {
		return v.Tip.Blocks.L1BlockRefByNumber(ctx, number)
	})
}

// CheckConfirmed says whether another leader may advance to an L1 origin. It may have one confirmation less than this operator
// waits for, since each operator has its own node of L1.
func (v *View) CheckConfirmed(ctx context.Context, origin eth.L1BlockRef) error {
	wanted := v.Tip.Confirmations
	if wanted <= 1 {
		return nil
	}
	_, err := v.atTip(ctx, origin.Number+wanted-1)
	if errors.Is(err, ethereum.NotFound) {
		return fmt.Errorf("L1 origin %s has fewer than %d confirmations here: this operator's L1 node is behind, "+
			"or the leader has a lower sequencer.l1-confs than %d", origin, wanted-1, wanted)
	}
	if err != nil {
		return fmt.Errorf("counting the confirmations of L1 origin %s: %w", origin, err)
	}
	return nil
}
