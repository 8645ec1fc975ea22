package merkle

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
)

func TestPathsLeadToTheRoot(t *testing.T) {
	var leaves []common.Hash
	var tree Tree
	require.Zero(t, tree.Root())
	for n := range 35 {
		leaves = append(leaves, crypto.Keccak256Hash([]byte{byte(n)}))
		before := tree.Root()
		tree.With(common.Hash{1})
		require.Equal(t, before, tree.Root(), "a tree does not change")
		tree = tree.With(leaves[n])
		require.Equal(t, Root(leaves), tree.Root())
		for i, leaf := range leaves {
			require.Equal(t, tree.Root(), Climb(leaf, Path(leaves, i)), "leaf %d of %d", i, n+1)
			require.NotEqual(t, tree.Root(), Climb(common.Hash{1}, Path(leaves, i)))
		}
	}
}
