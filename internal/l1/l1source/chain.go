package l1source

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Chain is L1 and its blobs for one chain's virtual node.
//
// Derivation takes "not found" for an L1 reorg and resets the driver, which ends the open slot. A node that is behind, or
// a beacon API that answers 404, would make it do so over and over. So that answer passes only if L1 has replaced the
// block. Otherwise it becomes an error after which derivation asks again.
type Chain struct {
	*Source
	blobs derive.L1BlobsFetcher

	mu     sync.Mutex
	opened eth.BlockID // the block whose transactions derivation has read last: it asks for its blobs next
}

// Chain makes the source of one chain.
func (s *Source) Chain(blobs derive.L1BlobsFetcher) *Chain { return &Chain{Source: s, blobs: blobs} }

func (c *Chain) InfoAndTxsByHash(ctx context.Context, hash common.Hash) (eth.BlockInfo, types.Transactions, error) {
	info, txs, err := c.Source.InfoAndTxsByHash(ctx, hash)
	if err == nil {
		c.mu.Lock()
		c.opened = eth.ToBlockID(info)
		c.mu.Unlock()
	} else if known := c.Known(hash); known != nil {
		err = c.unlessReplaced(ctx, eth.BlockID{Hash: hash, Number: known.Number.Uint64()}, err)
	}
	return info, txs, err
}

// GetBlobsByHash implements derive.L1BlobsFetcher.
func (c *Chain) GetBlobsByHash(ctx context.Context, time uint64, hashes []common.Hash) ([]*eth.Blob, error) {
	blobs, err := c.blobs.GetBlobsByHash(ctx, time, hashes)
	if err != nil {
		c.mu.Lock()
		opened := c.opened
		c.mu.Unlock()
		return nil, c.unlessReplaced(ctx, opened, err)
	}
	return blobs, nil
}

// unlessReplaced turns an error about a block's content into "not found" if L1 has another block at its height, and
// into another error if not.
func (c *Chain) unlessReplaced(ctx context.Context, block eth.BlockID, err error) error {
	if now, unknown := c.L1BlockRefByNumber(ctx, block.Number); unknown == nil && now.Hash != block.Hash {
		return fmt.Errorf("%w: L1 has replaced block %s: %w", ethereum.NotFound, block, err)
	}
	if errors.Is(err, ethereum.NotFound) {
		return errors.New("the content of L1 block " + block.String() + " is not served yet: " + err.Error())
	}
	return err
}
