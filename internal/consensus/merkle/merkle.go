// Package merkle has the binary hash trees of certificates. A node is the hash of its two children, the lower one first,
// as OpenZeppelin's MerkleProof expects. The left subtree has the largest power of two of leaves that leaves some over.
//
// A leaf must not be the hash of 64 bytes, or a node could pass for one.
package merkle

import (
	"math/bits"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// Tree grows by leaves, and keeps only what its root needs. The zero value is empty.
type Tree struct {
	leaves uint64
	peaks  []common.Hash // roots of the complete subtrees, the largest first
}

// With returns the tree with more leaves. The receiver stays as it is.
func (t Tree) With(leaves ...common.Hash) Tree {
	t.peaks = slices.Clone(t.peaks)
	for _, node := range leaves {
		for n := t.leaves; n%2 == 1; n /= 2 {
			last := len(t.peaks) - 1
			node = pair(t.peaks[last], node)
			t.peaks = t.peaks[:last]
		}
		t.peaks = append(t.peaks, node)
		t.leaves++
	}
	return t
}

// Len returns the number of leaves.
func (t Tree) Len() uint64 { return t.leaves }

// Root is zero for an empty tree.
func (t Tree) Root() (root common.Hash) {
	for i, peak := range slices.Backward(t.peaks) {
		if i == len(t.peaks)-1 {
			root = peak
		} else {
			root = pair(peak, root)
		}
	}
	return root
}

// Root returns the root of a tree with these leaves.
func Root(leaves []common.Hash) common.Hash { return Tree{}.With(leaves...).Root() }

// Path returns the siblings on the way from leaf i to the root.
func Path(leaves []common.Hash, i int) []common.Hash {
	if len(leaves) == 1 {
		return []common.Hash{}
	}
	left := 1 << (bits.Len(uint(len(leaves)-1)) - 1)
	if i < left {
		return append(Path(leaves[:left], i), Root(leaves[left:]))
	}
	return append(Path(leaves[left:], i-left), Root(leaves[:left]))
}

// Climb returns the root that a leaf and its path lead to.
func Climb(leaf common.Hash, path []common.Hash) common.Hash {
	for _, sibling := range path {
		leaf = pair(leaf, sibling)
	}
	return leaf
}

func pair(a, b common.Hash) common.Hash {
	if a.Cmp(b) > 0 {
		a, b = b, a
	}
	return crypto.Keccak256Hash(a[:], b[:])
}
