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
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/ethdb"
)

// indexedHistories stores the histories, and indexes the first of them.
func indexedHistories(t *testing.T, histories []*stateHistory, indexed uint64) (ethdb.Database, ethdb.ResettableAncientStore) {
	t.Helper()
	db := rawdb.NewMemoryDatabase()
	freezer, err := rawdb.NewStateFreezer(t.TempDir(), false, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { freezer.Close() })
	for i, h := range histories {
		accounts, slots, accountIndex, slotIndex := h.encode()
		rawdb.WriteStateHistory(freezer, uint64(i+1), h.meta.encode(), accountIndex, slotIndex, accounts, slots)
	}
	storeIndexMetadata(db, typeStateHistory, 0)
	for id := uint64(1); id <= indexed; id++ {
		if err := indexSingle(id, db, freezer, typeStateHistory); err != nil {
			t.Fatal(err)
		}
	}
	return db, freezer
}

// Without a recent head block the indexer stays in its first phase, as on a node that catches up.
func TestRewindWhileIndexerStarts(t *testing.T) {
	for _, indexed := range []uint64{9, 10} {
		db, freezer := indexedHistories(t, makeStateHistories(10), indexed)
		indexer := newHistoryIndexer(db, freezer, 10, typeStateHistory, false)
		err := indexer.shorten(10)
		indexer.close()
		if err != nil {
			t.Errorf("%d indexed: %v", indexed, err)
		}
		if m := loadIndexMetadata(db, typeStateHistory); m == nil || m.Last != 9 {
			t.Errorf("%d indexed: the index ends at %v, want 9", indexed, m)
		}
	}
}

func TestIndexAfterRewindToFirstState(t *testing.T) {
	db, freezer := indexedHistories(t, makeStateHistories(1), 1)
	if err := unindexSingle(1, db, freezer, typeStateHistory); err != nil {
		t.Fatal(err)
	}
	if err := indexSingle(1, db, freezer, typeStateHistory); err != nil {
		t.Fatal(err)
	}
}

// watchedStore counts writes of batches and syncs. Its iterators wipe their key when they are released.
type watchedStore struct {
	ethdb.KeyValueStore
	writes, syncs int
}

func (s *watchedStore) SyncKeyValue() error { s.syncs++; return nil }

func (s *watchedStore) NewBatchWithSize(size int) ethdb.Batch {
	return watchedBatch{s.KeyValueStore.NewBatchWithSize(size), s}
}

func (s *watchedStore) NewIterator(prefix, start []byte) ethdb.Iterator {
	return &wipingIterator{Iterator: s.KeyValueStore.NewIterator(prefix, start)}
}

type watchedBatch struct {
	ethdb.Batch
	store *watchedStore
}

func (b watchedBatch) Write() error { b.store.writes++; return b.Batch.Write() }

type wipingIterator struct {
	ethdb.Iterator
	key []byte
}

func (it *wipingIterator) Key() []byte { it.key = bytes.Clone(it.Iterator.Key()); return it.key }
func (it *wipingIterator) Release()    { clear(it.key); it.Iterator.Release() }

func TestUnindexingIsOneWrite(t *testing.T) {
	accounts, slots := randomStateSet(2000)
	large := newStateHistory(common.Hash{2}, common.Hash{1}, 1, accounts, slots, false)
	db, freezer := indexedHistories(t, []*stateHistory{large}, 1)
	store := &watchedStore{KeyValueStore: db}
	if err := unindexSingle(1, store, freezer, typeStateHistory); err != nil {
		t.Fatal(err)
	}
	if store.writes != 1 {
		t.Fatalf("%d writes: a crash between them leaves half an index", store.writes)
	}
}

func TestGeneratorKeepsItsPlace(t *testing.T) {
	db := rawdb.NewMemoryDatabase()
	for i := byte(1); i <= 3; i++ {
		rawdb.WriteAccountSnapshot(db, common.Hash{i}, []byte{i})
	}
	ctx := newGeneratorContext(common.Hash{}, nil, &watchedStore{KeyValueStore: db})
	defer ctx.close()
	ctx.account.Next()
	ctx.reopenIterator(snapAccount)
	if !ctx.account.Next() || ctx.account.Key()[1] != 2 {
		t.Fatalf("goes on at %x, want the second account", ctx.account.Key())
	}
}

func TestPurgeOfHistoriesSyncs(t *testing.T) {
	db, freezer := indexedHistories(t, makeStateHistories(2), 2)
	store := &watchedStore{KeyValueStore: db}
	purgeHistory(freezer, store, typeStateHistory)
	if store.syncs == 0 {
		t.Fatal("the histories are gone, and the state's number may not be on disk")
	}
}

func TestSnapSyncOverOwnState(t *testing.T) {
	defer func(n int) { maxDiffLayers = n }(maxDiffLayers)
	maxDiffLayers = 4
	env := newTester(t, &testerConfig{layers: 12})
	defer env.release()
	db, old := env.db, env.roots[1]
	if !db.Recoverable(old) {
		t.Fatal("the test needs a state that can be recovered")
	}
	rawdb.WriteTrieJournal(db.diskdb, []byte{1})

	if err := db.Disable(); err != nil {
		t.Fatal(err)
	}
	if db.Recoverable(old) {
		t.Error("a state counts as recoverable, but Recover would refuse")
	}
	stored, err := db.hasher(rawdb.ReadAccountTrieNode(db.diskdb, nil))
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Enable(stored); err != nil {
		t.Fatal(err)
	}
	if len(rawdb.ReadTrieJournal(db.diskdb)) != 0 {
		t.Error("the old journal outlived its histories")
	}
}
