package crossing

import (
	"bytes"
	"context"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
)

// crossingAt is a chain with blocks at 100, 102 and so on.
func crossingAt(lagoon uint64) *rollup.Config {
	return &rollup.Config{L2ChainID: big.NewInt(901), BlockTime: 2, Genesis: rollup.Genesis{L2Time: 100}, LagoonTime: &lagoon}
}

func depositOf(t *testing.T, from common.Address) hexutil.Bytes {
	raw, err := (&optypes.DepositTx{From: from, Value: new(big.Int), Gas: 1}).MarshalBinary()
	require.NoError(t, err)
	return raw
}

func noBlock(uint64) ([]hexutil.Bytes, error) { return nil, nil }

func TestUpgrade(t *testing.T) {
	for _, withOthers := range []bool{true, false} {
		own, _, err := derive.LagoonActivationUpgradeTransactions(withOthers)
		require.NoError(t, err)
		earlier := slices.Delete(slices.Clone(own), 3, 4)
		before := []hexutil.Bytes{depositOf(t, derive.L1InfoDepositerAddress), depositOf(t, common.Address{1})}
		dir := t.TempDir()
		// starts is a node whose client has a block 6, or fails.
		starts := func(lagoon uint64, block []hexutil.Bytes, failure error) ([]hexutil.Bytes, error) {
			c := &Chain{Rollup: crossingAt(lagoon), Dir: dir, Agreed: noBlock, Derived: func(_ context.Context, number uint64) ([]hexutil.Bytes, error) {
				if number != 6 {
					return nil, nil
				}
				return block, failure
			}}
			return c.Upgrade(t.Context())
		}
		gives := func(want []hexutil.Bytes, lagoon uint64, block []hexutil.Bytes, why string) {
			t.Helper()
			got, err := starts(lagoon, block, nil)
			require.NoError(t, err, why)
			require.Equal(t, want, got, why)
		}

		gives(nil, 111, nil, "it has yet to cross")
		gives(nil, 111, slices.Concat(before, own), "it has crossed with this release")
		gives(nil, 111, before, "the block has no upgrade")
		away := errors.New("away")
		_, err = starts(111, nil, away)
		require.ErrorIs(t, err, away)
		gives(earlier, 111, slices.Concat(before, earlier), "it has crossed with an earlier release")
		gives(earlier, 111, nil, "its client has lost the block")
		gives(nil, 121, nil, "the fork has another time now")

		path := filepath.Join(dir, recordFile)
		stored, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, bytes.Replace(stored, []byte("0000"), []byte("0001"), 1), 0o644))
		_, err = starts(111, nil, nil)
		require.ErrorContains(t, err, "delete it")
	}
}

// A set cannot choose its nodes' upgrade, but may have crossed just before they get this release.
func TestAgreedBlock(t *testing.T) {
	own, _, err := derive.LagoonActivationUpgradeTransactions(true)
	require.NoError(t, err)
	earlier, invented := slices.Delete(slices.Clone(own), 3, 4), slices.Delete(slices.Clone(own), 4, 5)
	defer func(id common.Hash) { earlierBundle = id }(earlierBundle)
	earlierBundle = derive.LagoonBundleID(earlier[1 : len(earlier)-1])
	upgradeAfter := func(agreed []hexutil.Bytes) []hexutil.Bytes {
		c := &Chain{
			Rollup: crossingAt(110), Dir: t.TempDir(),
			Agreed: func(uint64) ([]hexutil.Bytes, error) {
				return slices.Insert(agreed, 0, depositOf(t, derive.L1InfoDepositerAddress)), nil
			},
			Derived: func(context.Context, uint64) ([]hexutil.Bytes, error) { return nil, nil },
		}
		upgrade, err := c.Upgrade(t.Context())
		require.NoError(t, err)
		return upgrade
	}
	require.Equal(t, earlier, upgradeAfter(slices.Clone(earlier)))
	require.Empty(t, upgradeAfter(invented))
}

func TestDecides(t *testing.T) {
	require.True(t, Decides(crossingAt(110), nil))
	require.False(t, Decides(crossingAt(110), []byte("{}")), "the operator has given a bundle")
	require.False(t, Decides(crossingAt(100), nil), "the genesis has Lagoon")
	op, err := registry.Find("", 10)
	require.NoError(t, err)
	require.False(t, Decides(op.Rollup, nil), "a chain of the registry")
}
