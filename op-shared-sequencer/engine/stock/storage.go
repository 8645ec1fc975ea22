package stock

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Storage asks the public RPC, as the authenticated one of op-reth does not serve eth_getStorageAt.
func (e *Engine) Storage(ctx context.Context, account common.Address, keys []common.Hash) ([]common.Hash, error) {
	head, err := e.Head(ctx) // the calls of a batch may see different heads
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	wanted := reads{at: rpc.BlockNumberOrHashWithHash(head.Hash, false)}
	values := make([]common.Hash, len(keys))
	for i, key := range keys {
		wanted.add(rpc.BatchElem{Method: "eth_getStorageAt", Args: []any{account, key, wanted.at}, Result: &values[i]})
	}
	if err := wanted.read(ctx, e.public); err != nil {
		return nil, e.Wrap(fmt.Sprintf("read storage of %s", account), fmt.Errorf("%w: %w", engine.ErrUnavailable, err))
	}
	return values, nil
}
