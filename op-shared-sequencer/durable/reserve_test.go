package durable

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReserve(t *testing.T) {
	const size, write = 1 << 20, 100_000
	dir := t.TempDir()
	left := func() int64 {
		st, err := os.Stat(filepath.Join(dir, ReserveFile))
		require.NoError(t, err)
		return st.Size()
	}
	// failing is a write that fails some times, as when another program takes the room first.
	failing := func(times int, with error) func() error {
		return func() error {
			if times--; times >= 0 {
				return &fs.PathError{Op: "write", Err: with}
			}
			return nil
		}
	}
	path := filepath.Join(dir, "ledger", "0")
	require.ErrorIs(t, WithReserve(path, write, failing(1, syscall.ENOSPC)), syscall.ENOSPC, "there is none")

	whole, err := KeepReserve(dir, size)
	require.NoError(t, err)
	require.True(t, whole)
	require.NoError(t, WithReserve(path, write, failing(0, nil)))
	require.ErrorIs(t, WithReserve(path, write, failing(1, syscall.EIO)), syscall.EIO)
	require.EqualValues(t, size, left())

	require.NoError(t, WithReserve(path, write, failing(2, syscall.ENOSPC)))
	require.EqualValues(t, size-2*(write+reserveSlack), left())
	require.ErrorIs(t, WithReserve(path, write, failing(100, syscall.ENOSPC)), syscall.ENOSPC)
	require.Zero(t, left())

	whole, err = KeepReserve(dir, 1<<60)
	require.NoError(t, err)
	require.False(t, whole)
	require.Zero(t, left(), "it does not take the last of the disk")
	whole, err = KeepReserve(dir, size)
	require.NoError(t, err)
	require.True(t, whole)
	require.EqualValues(t, size, left())
}
