package history_test

import (
	"errors"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func TestParallelRead(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), testflags.Log(t))
	cfg.Readers = 4
	h, s := open(t, cfg), newSource(200, never)
	var together sync.WaitGroup
	together.Add(cfg.Readers)
	broken := errors.New("broken")
	s.onReceipts = func(n uint64) error {
		if n <= uint64(cfg.Readers) { // none of these answers before all are asked
			together.Done()
			together.Wait()
		}
		if n >= 100 {
			return broken
		}
		return nil
	}
	require.ErrorIs(t, h.Sync(t.Context(), id, s), broken)
	s.holds(t, h, 0, 99)

	reorg := sync.OnceFunc(func() { s.grow(210, 120) })
	s.onReceipts = func(n uint64) error {
		if n == 140 {
			reorg()
		}
		return nil
	}
	if h.Sync(t.Context(), id, s) != nil { // a reader may have asked for the receipts of a block that is gone
		require.NoError(t, h.Sync(t.Context(), id, s))
	}
	s.holds(t, h, 0, 210)
}

func (s *source) prune(below uint64) {
	s.onReceipts = func(n uint64) error {
		if n < below {
			return engine.ErrPruned
		}
		return nil
	}
}

func TestPrunedSource(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), testflags.Log(t))
	cfg.Readers, cfg.MessageExpiry = 3, 100 // 50 blocks
	h, s := open(t, cfg), newSource(60, never)
	beginsWith := func(first uint64) {
		t.Helper()
		require.NoError(t, h.Sync(t.Context(), id, s))
		st, _ := h.Status(id)
		require.Equal(t, first, st.First)
		require.False(t, st.Complete)
		head := s.blocks[st.Head].ID()
		require.NoError(t, h.Contains(id, head, query(s.blocks[first], 0)))
		require.ErrorIs(t, h.Contains(id, head, query(s.blocks[first], 3)), executor.ErrNoSuchMessage)
		require.ErrorIs(t, h.Contains(id, head, query(s.blocks[first-1], 0)), executor.ErrHistoryIncomplete)
		require.ErrorIs(t, h.Export(id, head, filepath.Join(t.TempDir(), "copy")), executor.ErrHistoryIncomplete)
	}
	restart := func() {
		require.NoError(t, h.Close())
		h = open(t, cfg)
	}
	s.prune(61)
	require.ErrorIs(t, h.Sync(t.Context(), id, s), engine.ErrPruned, "it keeps no receipts")
	s.prune(42)
	beginsWith(42)
	restart()
	s.prune(50)
	beginsWith(42) // what was read stays
	restart()
	s.prune(30)
	beginsWith(30) // a client with more
	s.grow(80, never)
	s.prune(70)
	beginsWith(70) // the gap cannot be closed
	s.grow(120, never)
	require.NoError(t, h.Sync(t.Context(), id, s))
	s.holds(t, h, 70, 120) // older messages have expired
}

// Upstream's verifier reads a copy as if it had written it.
func TestExport(t *testing.T) {
	t.Parallel()
	h, s := open(t, config(t.TempDir(), testflags.Log(t))), newSource(20, never)
	s.fill(t, h, 0, 15)
	dir := filepath.Join(t.TempDir(), "copy")
	require.ErrorIs(t, h.Export(id, s.blocks[16].ID(), dir), executor.ErrNotLinked)
	require.NoDirExists(t, dir)
	require.NoError(t, h.Export(id, s.blocks[11].ID(), dir))
	s.fill(t, h, 16, 20)
	s.holds(t, h, 0, 20)

	db, err := raftwallogdb.Open(dir, id.ID())
	require.NoError(t, err)
	defer db.Close()
	_, err = db.Contains(query(s.blocks[11], 2))
	require.NoError(t, err)
	executes := map[uint32]*messages.ExecutingMessage{0: {ChainID: eth.ChainIDFromUInt64(7), BlockNum: 3}, 2: {LogIdx: 5}}
	require.NoError(t, db.AppendBlocks([]raftwallogdb.Block{{BlockRef: s.blocks[12], Logs: make([]common.Hash, 3), Executes: executes}}))
	require.Error(t, db.AppendBlocks([]raftwallogdb.Block{{BlockRef: s.blocks[14]}}))
	require.NoError(t, db.SealBlock(s.blocks[12].Hash, s.blocks[13].ID(), s.blocks[13].Time))
	ref, logs, stored, err := db.OpenBlock(12)
	require.NoError(t, err)
	require.Equal(t, []any{s.blocks[12], uint32(3), executes}, []any{ref, logs, stored})
}
