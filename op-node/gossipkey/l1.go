package gossipkey

import (
	"context"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/ethereum-optimism/optimism/op-node/node/runcfg"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
)

// OnL1 reads the address of a chain's gossip key.
func OnL1(ctx context.Context, l1 L1, systemConfig common.Address) (common.Address, error) {
	value, err := l1.StorageAt(ctx, systemConfig, runcfg.UnsafeBlockSignerAddressSystemConfigStorageSlot, nil)
	if err != nil {
		return common.Address{}, fmt.Errorf("reading unsafeBlockSigner on L1: %w", err)
	}
	return common.BytesToAddress(value), nil
}

// changedSince returns the time of the block in which the signer was last set. It may return zero if that was
// before since. It reads logs, as L1 nodes do not keep old state.
func changedSince(ctx context.Context, l1 *ethclient.Client, systemConfig common.Address, since time.Time) (time.Time, error) {
	from, err := l1.HeaderByNumber(ctx, nil)
	for back := int64(32); err == nil && from.Number.Sign() > 0 && int64(from.Time) > since.Unix(); back *= 2 {
		from, err = l1.HeaderByNumber(ctx, big.NewInt(max(0, from.Number.Int64()-back)))
	}
	if err != nil {
		return time.Time{}, err
	}
	logs, err := l1.FilterLogs(ctx, ethereum.FilterQuery{
		FromBlock: from.Number,
		Addresses: []common.Address{systemConfig},
		Topics:    [][]common.Hash{{derive.ConfigUpdateEventABIHash}, {derive.ConfigUpdateEventVersion0}, {derive.SystemConfigUpdateUnsafeBlockSigner}},
	})
	if err != nil || len(logs) == 0 {
		return time.Time{}, err
	}
	block, err := l1.HeaderByNumber(ctx, new(big.Int).SetUint64(logs[len(logs)-1].BlockNumber))
	if err != nil {
		return time.Time{}, err
	}
	return time.Unix(int64(block.Time), 0), nil
}
