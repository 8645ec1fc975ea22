package gossipkey

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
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

// Former returns the address that L1 named before its present one, and when that changed. Both may be zero if it was before since.
func Former(ctx context.Context, l1 *ethclient.Client, systemConfig common.Address, since time.Time) (common.Address, time.Time, error) {
	block, at, err := changedSince(ctx, l1, systemConfig, since)
	if err != nil || at.Before(since) || block == 0 {
		return common.Address{}, time.Time{}, err
	}
	before := new(big.Int).SetUint64(block - 1)
	value, err := l1.StorageAt(ctx, systemConfig, runcfg.UnsafeBlockSignerAddressSystemConfigStorageSlot, before)
	if err != nil { // nodes keep the state of 128 blocks, which is enough unless L1 is faster than Ethereum
		logs, failed := changes(ctx, l1, systemConfig, common.Big0, before)
		if failed != nil || len(logs) == 0 {
			return common.Address{}, time.Time{}, errors.Join(err, failed)
		}
		value = logs[len(logs)-1].Data
	}
	return common.BytesToAddress(value), at, nil
}

// changes returns the logs that set the signer. Their data end with its address.
func changes(ctx context.Context, l1 *ethclient.Client, systemConfig common.Address, from, to *big.Int) ([]types.Log, error) {
	return l1.FilterLogs(ctx, ethereum.FilterQuery{
		FromBlock: from, ToBlock: to, Addresses: []common.Address{systemConfig},
		Topics: [][]common.Hash{{derive.ConfigUpdateEventABIHash}, {derive.ConfigUpdateEventVersion0}, {derive.SystemConfigUpdateUnsafeBlockSigner}},
	})
}

// changedSince returns the number and time of the block in which the signer was last set. It may return zero if that was
// before since. It reads logs, as L1 nodes do not keep old state.
func changedSince(ctx context.Context, l1 *ethclient.Client, systemConfig common.Address, since time.Time) (uint64, time.Time, error) {
	from, err := l1.HeaderByNumber(ctx, nil)
	for back := int64(32); err == nil && from.Number.Sign() > 0 && int64(from.Time) > since.Unix(); back *= 2 {
		from, err = l1.HeaderByNumber(ctx, big.NewInt(max(0, from.Number.Int64()-back)))
	}
	if err != nil {
		return 0, time.Time{}, err
	}
	logs, err := changes(ctx, l1, systemConfig, from.Number, nil)
	if err != nil || len(logs) == 0 {
		return 0, time.Time{}, err
	}
	block, err := l1.HeaderByNumber(ctx, new(big.Int).SetUint64(logs[len(logs)-1].BlockNumber))
	if err != nil {
		return 0, time.Time{}, err
	}
	return block.Number.Uint64(), time.Unix(int64(block.Time), 0), nil
}
