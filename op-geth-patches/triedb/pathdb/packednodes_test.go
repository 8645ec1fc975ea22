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
	"math/rand"
	"reflect"
	"runtime"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/trie/trienode"
)

// randomNodes draws nodes of the account trie and of a few storage tries. Some are deleted, and many share a path.
func randomNodes(r *rand.Rand, count int) *nodeSetWithOrigin {
	nodes := make(map[common.Hash]map[string]*trienode.Node)
	for range count {
		owner, n := common.Hash{byte(r.Intn(4))}, trienode.NewDeleted()
		if r.Intn(5) > 0 {
			blob := make([]byte, 1+r.Intn(600))
			r.Read(blob)
			n = trienode.New(common.BytesToHash(blob), blob)
		}
		if nodes[owner] == nil {
			nodes[owner] = make(map[string]*trienode.Node)
		}
		nodes[owner][string(nibbles(r, r.Intn(12)))] = n
	}
	return NewNodeSetWithOrigin(nodes, nil)
}

// FuzzPackedNodes compares a packed set with upstream's maps, in all that a diff layer does with it.
func FuzzPackedNodes(f *testing.F) {
	for seed, count := range []uint16{0, 1, 2, 3, 7, 64, 500, 5000} {
		f.Add(int64(seed), count)
	}
	f.Fuzz(func(t *testing.T, seed int64, count uint16) {
		r := rand.New(rand.NewSource(seed))
		plain, other := randomNodes(r, int(count)), randomNodes(r, 200)
		packed := plain.forLayer()
		if packed.packed == nil || packed.size != plain.size || packed.nodeSet.size != plain.nodeSet.size {
			t.Fatalf("not packed, or of size %d instead of %d", packed.size, plain.size)
		}
		for _, asked := range []*nodeSetWithOrigin{plain, other} {
			for owner := range byte(5) {
				for _, subset := range []map[string]*trienode.Node{asked.accountNodes, asked.storageNodes[common.Hash{owner}]} {
					for path := range subset {
						want, _ := plain.node(common.Hash{owner}, []byte(path))
						got, found := packed.node(common.Hash{owner}, []byte(path))
						if !reflect.DeepEqual(got, want) || found != (want != nil) {
							t.Fatalf("node %x of %d: %v, want %v", path, owner, got, want)
						}
					}
				}
			}
		}

		merged, wantMerged := newNodeSet(nil), newNodeSet(nil)
		merged.merge(other.nodeSet)
		merged.merge(packed.nodeSet)
		wantMerged.merge(other.nodeSet)
		wantMerged.merge(plain.nodeSet)
		journaled, wantJournaled := throughJournal(t, packed), throughJournal(t, plain)
		clear(packed.packed.data) // the write buffer must not keep it
		if !reflect.DeepEqual(merged, wantMerged) {
			t.Fatal("the merged sets differ")
		}
		if !reflect.DeepEqual(journaled, wantJournaled) {
			t.Fatal("the journals differ")
		}
	})
}

func throughJournal(t *testing.T, s *nodeSetWithOrigin) *nodeSetWithOrigin {
	var journal bytes.Buffer
	if err := s.encode(&journal); err != nil {
		t.Fatal(err)
	}
	read := new(nodeSetWithOrigin)
	if err := read.decode(rlp.NewStream(&journal, 0)); err != nil {
		t.Fatal(err)
	}
	return read
}

// TestLayersHaveFewObjects counts what the garbage collector has to visit.
func TestLayersHaveFewObjects(t *testing.T) {
	objects := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapObjects)
	}
	const layers, nodes = 16, 5000
	r := rand.New(rand.NewSource(1))
	var top layer = emptyLayer()
	before := objects()
	for range layers {
		top = top.update(common.Hash{}, 0, 0, randomNodes(r, nodes), NewStateSetWithOrigin(nil, nil, nil, nil, false))
	}
	if added := objects() - before; added > layers*nodes/10 {
		t.Errorf("%d layers of %d nodes are %d objects", layers, nodes, added)
	}
	runtime.KeepAlive(top)
}

// TestPackedLayersKeepTheState runs a database without a history of trie nodes, as geth does by default. Upstream's tests have one.
func TestPackedLayersKeepTheState(t *testing.T) {
	defer func(layers int) { maxDiffLayers = layers }(maxDiffLayers)
	maxDiffLayers = 4
	env := newTester(t, &testerConfig{})
	env.release()
	disk, err := rawdb.Open(rawdb.NewMemoryDatabase(), rawdb.OpenOptions{Ancient: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	config := &Config{TrienodeHistory: -1, WriteBufferSize: 256 * 1024, NoAsyncFlush: true}
	env.db = New(disk, config, false)
	defer env.release()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	head := types.EmptyRootHash
	for block := range 16 {
		root, nodes, states := env.generate(head, true)
		must(env.db.Update(root, head, uint64(block), nodes, states))
		env.roots, head = append(env.roots, root), root
		if block%5 == 4 { // a restart
			must(env.db.Journal(head))
			must(env.db.Close())
			env.db = New(disk, config, false)
		}
		if env.db.tree.get(head).(*diffLayer).nodes.packed == nil {
			t.Fatalf("block %d is not packed", block)
		}
		for _, older := range env.roots[max(0, block-maxDiffLayers):block] { // the tester knows the states of parents
			must(env.verifyState(older))
		}
	}
}
