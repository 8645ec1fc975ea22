package durable_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

// dying is the file system of a process that is killed after some steps.
type dying struct {
	durable.OS
	steps int
}

func (d *dying) step(do func() error) error {
	if d.steps == 0 {
		return errors.New("killed")
	}
	d.steps--
	return do()
}

func (d *dying) Rename(from, to string) error {
	return d.step(func() error { return os.Rename(from, to) })
}
func (d *dying) Remove(path string) error { return d.step(func() error { return os.Remove(path) }) }

func TestSwapIsAllOrNothing(t *testing.T) {
	names := []string{"a/b/db", "fresh", "ledger"}
	write := func(dir, content string, names ...string) {
		for _, name := range names {
			require.NoError(t, os.MkdirAll(filepath.Join(dir, name), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, name, "file"), []byte(content), 0o600))
		}
	}
	read := func(dir string) (all string) {
		for _, name := range append([]string{"a/key"}, names...) {
			content, _ := os.ReadFile(filepath.Join(dir, name, "file"))
			all += string(content) + ","
		}
		return all
	}
	for steps := 0; ; steps++ {
		path := t.TempDir()
		write(path, "old", "a/key", "a/b/db", "ledger", durable.ReplacedDir+"/ledger")
		d, err := durable.LockDir(&dying{steps: steps}, path)
		require.NoError(t, err)
		_, err = durable.LockDir(durable.OS{}, path)
		require.ErrorIs(t, err, durable.ErrLocked)
		write(d.Stage(), "new", names...)
		killed := errors.Join(d.Swap(names...), d.Close())

		d, err = durable.LockDir(durable.OS{}, path)
		require.NoError(t, err)
		require.NoDirExists(t, d.Stage())
		if steps == 0 { // the first step commits
			require.Equal(t, "old,old,,old,", read(path))
		} else {
			require.Equal(t, "old,new,new,new,", read(path), "after %d steps", steps)
			require.Equal(t, ",old,,old,", read(filepath.Join(path, durable.ReplacedDir)))
		}
		require.NoError(t, d.Close())
		if killed == nil {
			require.Greater(t, steps, len(names))
			return
		}
	}
}
