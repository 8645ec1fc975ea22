package ledger

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestSearch(t *testing.T) {
	const slots = 20
	dir := t.TempDir()
	l := open(t, dir, WithSegmentSize(4096))
	for slot := range sequence.Slot(slots) {
		r := next(t, l, 100+slot, chainA)
		r.Agreement = []byte{byte(slot)}
		r.Lane = make([]byte, slot%3)
		require.NoError(t, l.Append(t.Context(), r))
	}
	reread, err := OpenReadOnly(dir, quiet)
	require.NoError(t, err)
	defer reread.Close()
	for _, l := range []*Ledger{l, reread} {
		for from := range byte(slots + 1) {
			want := from
			for r, err := range l.Search(func(agreement []byte) bool { return agreement[0] >= from }) {
				require.NoError(t, err)
				require.Equal(t, want, r.Agreement[0])
				want++
			}
			require.EqualValues(t, slots, want)
		}
	}
}

func TestFilesWhileTheLogGoesOn(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, WithSegmentSize(4096))
	fill(t, l, 100, 110)
	want := slotsOf(t, l)
	view, err := OpenReadOnly(dir, quiet)
	require.NoError(t, err)
	defer view.Close()
	fill(t, l, 120, 130)
	for _, chain := range l.Chains() {
		head, _, _ := l.Head(chain)
		require.NoError(t, l.Prune(t.Context(), chain, head.Number))
	}
	require.NoFileExists(t, filepath.Join(dir, segmentName(1)))

	copied := t.TempDir()
	for name, content := range view.Files() {
		data, err := io.ReadAll(content)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(copied, name), data, 0o600))
	}
	require.Equal(t, want, slotsOf(t, open(t, copied)))
}
