package stock

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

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
	wanted := readsAt(head.Hash)
	values := make([]common.Hash, len(keys))
	for i, key := range keys {
		needValue(wanted, func(v common.Hash) { values[i] = v }, "eth_getStorageAt", account, key)
	}
	if err := wanted.read(ctx, e.public); err != nil {
		return nil, e.Wrap(fmt.Sprintf("read storage of %s", account), fmt.Errorf("%w: %w", engine.ErrUnavailable, err))
	}
	return values, nil
}
