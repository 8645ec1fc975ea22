package sequencer

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
)

var (
	emptyLogs     = fstest.MapFS{}
	makeEmptyLogs sync.Once
)

// seedHistory gives a new history its empty databases, without the 64 MB that each would reserve. If the temporary
// directory is in memory, reserving them takes longer than most tests.
func seedHistory(t *testing.T, cfg history.Config) {
	if _, err := os.Stat(cfg.Dir); err == nil {
		return
	}
	makeEmptyLogs.Do(func() {
		dir := t.TempDir()
		db, err := raftwallogdb.Open(dir, chainA.ID())
		require.NoError(t, err)
		require.NoError(t, db.Close())
		files, err := os.ReadDir(dir)
		require.NoError(t, err)
		for _, f := range files {
			file := new(fstest.MapFile)
			if filepath.Ext(f.Name()) != ".wal" {
				file.Data, err = os.ReadFile(filepath.Join(dir, f.Name()))
				require.NoError(t, err)
			}
			emptyLogs[f.Name()] = file
		}
	})
	for _, c := range cfg.Chains {
		require.NoError(t, os.CopyFS(filepath.Join(cfg.Dir, "chain-"+c.ID.String()), emptyLogs))
	}
}
