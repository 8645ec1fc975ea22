package history_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// Messages wait for the first Sync, so it leaves old blocks to CheckNext.
func TestOldDamageIsFoundLater(t *testing.T) {
	t.Parallel()
	const head, damaged = 5000, 600
	cfg := config(t.TempDir(), testflags.Log(t))
	cfg.Readers = 16
	h, s := open(t, cfg), newSource(head, never)
	require.NoError(t, h.Sync(t.Context(), id, s))
	require.NoError(t, h.Close())
	files, err := filepath.Glob(filepath.Join(chainDir(cfg), "*.wal"))
	require.NoError(t, err)
	data, err := os.ReadFile(files[0])
	require.NoError(t, err)
	data[bytes.LastIndex(data, s.blocks[damaged].ParentHash[:])]++
	require.NoError(t, os.WriteFile(files[0], data, 0o600))

	h = open(t, cfg)
	require.NoError(t, h.Sync(t.Context(), id, s))
	for range 3 {
		require.NoError(t, h.CheckNext())
	}
	got, _ := h.Head(id)
	require.EqualValues(t, damaged-1, got.Number)
	require.NoError(t, h.Sync(t.Context(), id, s))
	s.holds(t, h, 0, head)
}

func TestRetentionUsed(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), testflags.Log(t))
	cfg.Readers = 16
	h := open(t, cfg)
	require.NoError(t, h.Sync(t.Context(), id, newSource(3000, never)))
	require.NoError(t, h.Close())
	cfg.MessageExpiry = 100
	h = open(t, cfg)
	require.Greater(t, h.RetentionUsed(), 2.0)
	require.NoError(t, h.Sync(t.Context(), id, newSource(3001, never)))
	require.Less(t, h.RetentionUsed(), 1.0, "the new block has pruned it")
}
