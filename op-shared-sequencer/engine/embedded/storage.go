package embedded

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
)

// Storage implements engine.StorageReader.
func (d *direct) Storage(ctx context.Context, account common.Address, keys []common.Hash) ([]common.Hash, error) {
	const what = "read storage"
	leave, err := d.Enter(ctx)
	if err != nil {
		return nil, d.Wrap(what, err)
	}
	defer leave()
	db, err := d.eth.BlockChain().State()
	if err != nil {
		return nil, d.Wrap(what, err)
	}
	values := make([]common.Hash, len(keys))
	for i, key := range keys {
		values[i] = db.GetState(account, key)
	}
	if err := db.Error(); err != nil {
		return nil, d.Wrap(what, err)
	}
	return values, nil
}
