package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/safeheads"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// historyKeepsUp finds the blocks that the old op-node has finalized since this node's safe heads end. They are only a warning:
// the guide reads them in its next step, and a rollback, which has the same check, does not need them.
func (c *checker) historyKeepsUp(ctx context.Context, cfg *config.Config, id uint64) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	extent, err := c.storedHistory(ctx, id)
	if err == nil && extent.Next == 0 {
		return // a node without any history is a finding of the fault proofs
	}
	var finalized uint64
	if err == nil {
		finalized, err = c.finalized(ctx, cfg, id)
	}
	switch {
	case err != nil:
		c.unchecked("chain %d: whether this node's safe heads reach the finalized block (%s): ask again", id, err)
	case extent.Next <= finalized:
		c.warn("chain %d: a challenger cannot rely on this node yet: the old op-node has finalized blocks after %d, where this node's safe heads end. "+
			"To migrate, run op-node read-safe-heads now, and again once the old sequencer has stopped", id, extent.Next-1)
	default:
		return
	}
	c.unread = append(c.unread, id)
}

// storedHistory returns the safe heads that the node would have after its start.
func (c *checker) storedHistory(ctx context.Context, id uint64) (safedb.Extent, error) {
	return safeheads.ChainDir(c.dataDir, id).Extent(ctx, func(ctx context.Context, number uint64) (common.Hash, error) {
		hash, err := c.l1Hash(ctx, number)
		if errors.Is(err, safeheads.ErrBeyondHead) && !slices.Contains(c.unread, id) {
			c.unread = append(c.unread, id)
			c.unchecked("chain %d: whether L1 still has the blocks of its newest safe heads, as L1's head is below block %d: ask again once L1 has synced", id, number)
		}
		return hash, err
	})
}

func (c *checker) l1Hash(ctx context.Context, number uint64) (common.Hash, error) {
	var block *struct{ Hash common.Hash }
	if err := (upgrades.Endpoint{URL: c.l1URL}).Call(ctx, &block, "eth_getBlockByNumber", hexutil.Uint64(number), false); err != nil {
		return common.Hash{}, err
	}
	if block == nil {
		return common.Hash{}, safeheads.ErrBeyondHead
	}
	return block.Hash, nil
}

// finalized returns the number of a client's finalized block, and 0 if it has none.
func (c *checker) finalized(ctx context.Context, cfg *config.Config, id uint64) (uint64, error) {
	client, err := cfg.DialBlocks(ctx, c.log, sequence.ChainID(id))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	block, err := client.InfoByLabel(ctx, eth.Finalized)
	switch {
	case errors.Is(err, ethereum.NotFound):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("its client: %w", err)
	}
	return block.NumberU64(), nil
}
