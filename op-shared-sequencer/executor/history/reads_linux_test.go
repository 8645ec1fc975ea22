package history_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// readCalls counts those of the whole process, so a test that uses it cannot be parallel.
func readCalls(t *testing.T) (calls int) {
	counters, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skip("this kernel does not count reads:", err)
	}
	_, err = fmt.Sscanf(string(counters), "rchar: %d\nwchar: %d\nsyscr: %d", new(int64), new(int64), &calls)
	require.NoError(t, err)
	return calls
}

func TestOpenReadsAhead(t *testing.T) {
	const head = 3000
	cfg := config(t.TempDir(), testflags.Log(t))
	cfg.Readers = 16
	h := open(t, cfg)
	require.NoError(t, h.Sync(t.Context(), id, newSource(head, never)))
	require.NoError(t, h.Close())

	before := readCalls(t)
	h = open(t, cfg)
	require.Less(t, readCalls(t)-before, head/10)
	got, _ := h.Head(id)
	require.EqualValues(t, head, got.Number)

	longer := newSource(head+10, never) // its blocks go where Open has read zeros
	require.NoError(t, h.Sync(t.Context(), id, longer))
	longer.holds(t, h, head-10, head+10)
}
