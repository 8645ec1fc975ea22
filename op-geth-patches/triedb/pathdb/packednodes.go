// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package pathdb

import (
	"bytes"
	"hash/maphash"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/trie/trienode"
)

// packedNodes are the trie nodes of a diff layer, in a few arrays without pointers. In maps, each node is three objects, and
// 128 layers of full blocks have millions of nodes. The garbage collector visits all of them in each cycle, which slows the
// blocks of some seconds to half their speed.
type packedNodes struct {
	owners  []common.Hash
	entries []packedNode
	data    []byte   // the path and the blob of each entry
	table   []uint32 // open addressing by filterHash: 1 + an index of entries, or 0
}

type packedNode struct {
	hash             common.Hash
	start            int    // in data
	pathLen, blobLen uint32 // a deleted node has no blob
	owner            uint32 // an index of owners
}

// forLayer returns a set with the same nodes that can only be read, merged into another one, and encoded. A set with origins is
// returned as it is: they are blobs of older layers, and would keep all data of those in memory.
func (s *nodeSetWithOrigin) forLayer() *nodeSetWithOrigin {
	if len(s.nodeOrigin) > 0 {
		return s
	}
	return &nodeSetWithOrigin{nodeSet: &nodeSet{size: s.nodeSet.size, packed: pack(s.nodeSet)}, size: s.size}
}

func pack(s *nodeSet) *packedNodes {
	count := len(s.accountNodes)
	for _, subset := range s.storageNodes {
		count += len(subset)
	}
	ownerBytes := (count - len(s.accountNodes)) * common.HashLength // which the set's size includes
	p := &packedNodes{
		owners:  make([]common.Hash, 0, 1+len(s.storageNodes)),
		entries: make([]packedNode, 0, count),
		data:    make([]byte, 0, int(s.size)-ownerBytes),
		table:   make([]uint32, 2*count+1), // so a search always ends at an empty place
	}
	p.add(common.Hash{}, s.accountNodes)
	for owner, subset := range s.storageNodes {
		p.add(owner, subset)
	}
	return p
}

func (p *packedNodes) add(owner common.Hash, nodes map[string]*trienode.Node) {
	index, salt := uint32(len(p.owners)), ownerSalt(owner)
	p.owners = append(p.owners, owner)
	for path, n := range nodes {
		p.entries = append(p.entries, packedNode{hash: n.Hash, start: len(p.data), pathLen: uint32(len(path)), blobLen: uint32(len(n.Blob)), owner: index})
		p.data = append(p.data, path...)
		p.data = append(p.data, n.Blob...)
		at := p.place(maphash.String(filterSeed, path) ^ salt)
		for p.table[at] != 0 {
			at = p.place(at + 1)
		}
		p.table[at] = uint32(len(p.entries))
	}
}

func (p *packedNodes) place(hash uint64) uint64 { return hash % uint64(len(p.table)) }

func (p *packedNodes) pathOf(e *packedNode) []byte { return p.data[e.start:][:e.pathLen] }

func (p *packedNodes) blobOf(e *packedNode) []byte {
	if e.blobLen == 0 {
		return nil
	}
	return p.data[e.start:][e.pathLen:][:e.blobLen:e.blobLen]
}

// node is nodeSet.node. The blob is not a copy.
func (p *packedNodes) node(owner common.Hash, path []byte) (*trienode.Node, bool) {
	for at := p.place(filterHash(owner, path)); p.table[at] != 0; at = p.place(at + 1) {
		e := &p.entries[p.table[at]-1]
		if p.owners[e.owner] == owner && bytes.Equal(p.pathOf(e), path) {
			return trienode.New(e.hash, p.blobOf(e)), true
		}
	}
	return nil, false
}

// unpacked returns the set in maps. Its blobs are copies, as the write buffer keeps single nodes for long.
func (s *nodeSet) unpacked() *nodeSet {
	p := s.packed
	if p == nil {
		return s
	}
	counts := make([]int, len(p.owners))
	for i := range p.entries {
		counts[p.entries[i].owner]++
	}
	nodes := make(map[common.Hash]map[string]*trienode.Node, len(p.owners))
	rest := p.entries
	for i, owner := range p.owners {
		subset := make(map[string]*trienode.Node, counts[i])
		for _, e := range rest[:counts[i]] {
			subset[string(p.pathOf(&e))] = trienode.New(e.hash, bytes.Clone(p.blobOf(&e)))
		}
		nodes[owner], rest = subset, rest[counts[i]:]
	}
	return newNodeSet(nodes)
}
