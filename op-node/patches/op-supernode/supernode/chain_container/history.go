package chain_container

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container/virtual_node"
)

// History is a chain with what its old super roots are made of, besides its blocks.
type History interface {
	ELFinalizedHead(ctx context.Context) (eth.L2BlockRef, error)
	SafeDB() (*safedb.SafeDB, error)
	// AddReplaced records a block that another node's verifier has replaced.
	AddReplaced(number uint64, original eth.OutputV0) error
	// DenyListDamaged says whether a use of the list of replaced blocks has found it damaged.
	DenyListDamaged() bool
}

var _ History = (*simpleChainContainer)(nil)

func (c *simpleChainContainer) SafeDB() (*safedb.SafeDB, error) {
	return virtual_node.SafeDB(c.getVN())
}

func (c *simpleChainContainer) AddReplaced(number uint64, original eth.OutputV0) error {
	return c.denyList.Add(number, original.BlockHash, c.vncfg.Rollup.TimestampForBlock(number), original.StateRoot, original.MessagePasserStorageRoot)
}

// firstToVerify is the block at which a verifier without results begins. Upstream takes the SafeDB's first record. With a
// history from another node, it would verify weeks of finalized blocks again, whose receipts may be pruned.
func (c *simpleChainContainer) firstToVerify(ctx context.Context, firstRecord uint64) (uint64, error) {
	if c.engine == nil {
		return firstRecord, nil
	}
	finalized, err := c.ELFinalizedHead(ctx)
	if errors.Is(err, ethereum.NotFound) {
		return firstRecord, nil
	}
	return max(firstRecord, finalized.Number), err
}
