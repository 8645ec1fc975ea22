package history_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A log's hash that goes bad while the node runs gives no verdict on its message, and is read again from the client.
func TestDamagedLogIsNoVerdict(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), testflags.Log(t))
	cfg.CacheBytes = 1
	h, s := open(t, cfg), newSource(20, never)
	s.fill(t, h, 0, 20)
	require.NoError(t, h.CheckNext(), "the pass after a start")

	files, err := filepath.Glob(filepath.Join(chainDir(cfg), "*.wal"))
	require.NoError(t, err)
	file, err := os.OpenFile(files[0], os.O_RDWR, 0)
	require.NoError(t, err)
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, 1<<16))
	require.NoError(t, err)
	hash := messages.LogToLogHash(receipts(s.blocks[9])[0].Logs[0])
	_, err = file.WriteAt([]byte{^hash[0]}, int64(bytes.Index(content, hash[:])))
	require.NoError(t, err)

	err = h.Contains(id, s.blocks[20].ID(), query(s.blocks[9], 0))
	require.Error(t, err)
	require.NotErrorIs(t, err, executor.ErrNoSuchMessage)
	require.NoError(t, h.CheckNext())
	require.NoError(t, h.Sync(t.Context(), id, s))
	s.holds(t, h, 0, 20)
}
