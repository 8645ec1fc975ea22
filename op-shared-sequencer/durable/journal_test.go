package durable_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

func TestJournal(t *testing.T) {
	type note struct{ N int }
	const lineBytes, kept = len("\n{\"N\":10}"), 4
	path := filepath.Join(t.TempDir(), "notes")
	open := func() *durable.Journal[note] { return durable.NewJournal[note](path, int64(kept*lineBytes)) }
	read := func() (all []int) {
		require.NoError(t, open().Read(func(n note) { all = append(all, n.N) }))
		return all
	}
	j := open()
	require.NoError(t, j.Sync())
	require.Empty(t, read())
	require.NoFileExists(t, path)

	for n := 10; n < 20; n++ {
		require.NoError(t, j.Add(note{n}))
	}
	require.Equal(t, []int{14, 15, 16, 17, 18, 19}, read(), "also without Sync or Close")
	require.NoError(t, j.Close())

	require.NoError(t, os.Truncate(path, int64(2*lineBytes-2)))
	j = open()
	require.NoError(t, j.Add(note{20}))
	require.NoError(t, j.Close())
	require.Equal(t, []int{14, 15, 16, 17, 18, 20}, read(), "a line that was cut short costs only itself")
}
