package derive

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// OtherLagoonUpgrade takes the transactions of a chain's first block of Lagoon. It returns the upgrade transactions among
// them, unless they are those of this node's bundle.
func OtherLagoonUpgrade(block []hexutil.Bytes) []hexutil.Bytes {
	own, _, err := UpgradeTransactions(forks.Lagoon)
	if err != nil { // no such block is derived then
		return nil
	}
	var upgrade []hexutil.Bytes
	for _, raw := range block[min(1, len(block)):] { // the first has L1's attributes, and users' deposits follow
		tx, err := optypes.UnmarshalDepositTx(raw)
		if err != nil {
			break
		}
		if len(upgrade) > 0 || tx.From == L1InfoDepositerAddress || tx.From == (common.Address{}) { // nobody has their keys
			upgrade = append(upgrade, raw)
		}
	}
	if endsWith(withoutWrappers(block), own) {
		return nil
	}
	return upgrade
}

// LagoonBundleID is the same for a bundle's transactions on every chain.
func LagoonBundleID(upgrade []hexutil.Bytes) common.Hash {
	return crypto.Keccak256Hash(slices.Concat(withoutWrappers(upgrade)...))
}

func endsWith(txs, end []hexutil.Bytes) bool {
	return slices.EqualFunc(txs[max(0, len(txs)-len(end)):], end, func(a, b hexutil.Bytes) bool { return bytes.Equal(a, b) })
}

// withoutWrappers leaves out the two deposits around a bundle, which only a chain with others in its dependency set has.
func withoutWrappers(txs []hexutil.Bytes) []hexutil.Bytes {
	return slices.DeleteFunc(slices.Clone(txs), func(raw hexutil.Bytes) bool {
		tx, err := optypes.UnmarshalDepositTx(raw)
		return err == nil && (tx.SourceHash == interopSetFeatureSource.SourceHash() || tx.SourceHash == interopETHLiquidityFundSrc.SourceHash())
	})
}

// upgradeGasOf is what upgrade transactions add to their block's gas limit. It always covers the wrappers.
func upgradeGasOf(upgrade []hexutil.Bytes) uint64 {
	gas := interopWrapperGas()
	for _, raw := range withoutWrappers(upgrade) {
		if tx, err := optypes.UnmarshalDepositTx(raw); err == nil {
			gas += tx.Gas
		}
	}
	return gas
}

// asCrossed replaces this node's upgrade transactions and their gas, if the chain has crossed with others.
func asCrossed(ctx context.Context, cfg *rollup.Config, txs []hexutil.Bytes, gas uint64) ([]hexutil.Bytes, uint64, error) {
	if cfg.LagoonCrossing == nil {
		return txs, gas, nil
	}
	other, err := cfg.LagoonCrossing.Upgrade(ctx)
	if err != nil {
		return nil, 0, fmt.Errorf("reading how the chain has crossed Lagoon: %w", err)
	}
	if len(other) == 0 {
		return txs, gas, nil
	}
	return other, upgradeGasOf(other), nil
}

// upgradeGasIn stands in for upgradeGasToStrip. The block after Lagoon's first loses the gas that the first really got.
func upgradeGasIn(block *eth.ExecutionPayload) func(*rollup.Config, uint64) uint64 {
	return func(cfg *rollup.Config, time uint64) uint64 {
		if cfg.IsLagoonActivationBlock(time) {
			if other := OtherLagoonUpgrade(block.Transactions); len(other) > 0 {
				return upgradeGasOf(other)
			}
		}
		return upgradeGasToStrip(cfg, time)
	}
}
