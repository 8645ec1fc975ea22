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

package core

import (
	"context"
	"errors"
	"math/big"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/consensus/ethash"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethdb"
	"github.com/ethereum/go-ethereum/ethdb/memorydb"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
)

// chainAndBlocks returns a chain at its genesis, and n blocks for it.
func chainAndBlocks(t *testing.T, db ethdb.Database, scheme string, n int) (*BlockChain, []*types.Block) {
	t.Helper()
	genesis := &Genesis{Config: params.TestChainConfig, BaseFee: big.NewInt(params.InitialBaseFee)}
	_, blocks := makeBlockChainWithGenesis(genesis, n, ethash.NewFaker(), 1)
	config := DefaultConfig().WithStateScheme(scheme)
	config.SnapshotLimit = 0
	chain, err := NewBlockChain(db, genesis, ethash.NewFaker(), config)
	require.NoError(t, err)
	t.Cleanup(chain.Stop)
	return chain, blocks
}

type diskThatFills struct {
	ethdb.Database
	full atomic.Bool
}

func (d *diskThatFills) SyncKeyValue() error {
	if d.full.Load() {
		return errors.New("the disk is full")
	}
	return d.Database.SyncKeyValue()
}

// The rewind runs in a process of its own, which is to end.
func TestFailedRollbackStopsTheNode(t *testing.T) {
	const dirVar = "FAILED_ROLLBACK_DIR"
	dir := os.Getenv(dirVar)
	if dir == "" {
		child := exec.Command(os.Args[0], "-test.run=^TestFailedRollbackStopsTheNode$")
		child.Env = append(os.Environ(), dirVar+"="+t.TempDir())
		out, err := child.CombinedOutput()
		require.Error(t, err, "%s", out)
		require.Contains(t, string(out), "the disk is full")
		require.NotContains(t, string(out), "resetting to genesis")
		return
	}
	db, err := rawdb.Open(memorydb.New(), rawdb.OpenOptions{Ancient: dir})
	require.NoError(t, err)
	disk := &diskThatFills{Database: db}
	chain, blocks := chainAndBlocks(t, disk, rawdb.PathScheme, 200) // more than the 128 states in memory
	_, err = chain.InsertChain(blocks)
	require.NoError(t, err)

	log.SetDefault(log.NewLogger(log.NewTerminalHandlerWithLevel(os.Stderr, log.LevelError, false)))
	disk.full.Store(true)
	t.Log(chain.SetHead(10))
}

func TestReportOfABadBlockIsBounded(t *testing.T) {
	receipts := make([]*types.Receipt, 1000)
	for i := range receipts {
		receipts[i] = new(types.Receipt)
	}
	block := types.NewBlockWithHeader(&types.Header{Number: big.NewInt(1)})
	report := summarizeBadBlock(block, receipts, params.TestChainConfig, errors.New("bad"))
	require.Less(t, len(report), 200_000)
}

func TestSnapSyncMakesAKnownBlockCanonical(t *testing.T) {
	db := rawdb.NewMemoryDatabase()
	chain, blocks := chainAndBlocks(t, db, rawdb.HashScheme, 2)
	rawdb.WriteBlock(db, blocks[0]) // as a side chain leaves it

	_, err := chain.InsertReceiptChain(blocks, types.EncodeBlockReceiptLists([]types.Receipts{{}, {}}), 0)
	require.NoError(t, err)
	require.Equal(t, blocks[0].Hash(), rawdb.ReadCanonicalHash(db, 1))
}

func TestSnapSyncStoresItsHead(t *testing.T) {
	db := rawdb.NewMemoryDatabase()
	chain, blocks := chainAndBlocks(t, db, rawdb.HashScheme, 1)
	_, err := chain.InsertBlockWithoutSetHead(context.Background(), blocks[0], false)
	require.NoError(t, err)
	rawdb.WriteCanonicalHash(db, blocks[0].Hash(), 1) // Stop reads the head by its number

	require.NoError(t, chain.SnapSyncComplete(blocks[0].Hash()))
	require.Equal(t, blocks[0].Hash(), rawdb.ReadHeadBlockHash(db))
}

// watchedWrites calls a function after each batch, which is where a crash can come.
type watchedWrites struct {
	ethdb.Database
	after func()
}

func (d *watchedWrites) NewBatch() ethdb.Batch { return watchedBatch{d.Database.NewBatch(), d} }

type watchedBatch struct {
	ethdb.Batch
	db *watchedWrites
}

func (b watchedBatch) Write() error {
	defer b.db.after()
	return b.Batch.Write()
}

func TestCanonicalChainEndsAtTheHeadAfterEachWrite(t *testing.T) {
	for name, goBack := range map[string]func(*BlockChain, *types.Block) error{
		"SetHead": func(chain *BlockChain, to *types.Block) error { return chain.SetHead(to.NumberU64()) },
		"SetCanonical": func(chain *BlockChain, to *types.Block) error {
			_, err := chain.SetCanonical(to)
			return err
		},
	} {
		db := &watchedWrites{rawdb.NewMemoryDatabase(), func() {}}
		chain, blocks := chainAndBlocks(t, db, rawdb.HashScheme, 5)
		_, err := chain.InsertChain(blocks)
		require.NoError(t, err)

		writes := 0
		db.after = func() {
			writes++
			head := rawdb.ReadHeadHeader(db)
			require.Equal(t, head.Hash(), rawdb.ReadCanonicalHash(db, head.Number.Uint64()), name)
			require.Zero(t, rawdb.ReadCanonicalHash(db, head.Number.Uint64()+1), name)
		}
		require.NoError(t, goBack(chain, blocks[1]))
		require.Greater(t, writes, 1, name)
		db.after = func() {}
	}
}
