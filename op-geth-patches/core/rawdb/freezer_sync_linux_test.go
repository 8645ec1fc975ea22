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

package rawdb

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// The copy is written to a file that takes all writes and refuses a sync, so only a sync notices.
func TestIndexIsSyncedBeforeItIsRenamed(t *testing.T) {
	index := filepath.Join(t.TempDir(), "index")
	require.NoError(t, os.WriteFile(index, []byte("entries"), 0o600))
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer null.Close()

	err = copyFrom(index, index, 2, func(f *os.File) error { return unix.Dup3(int(null.Fd()), int(f.Fd()), 0) })
	require.ErrorIs(t, err, unix.EINVAL)
	kept, err := os.ReadFile(index)
	require.NoError(t, err)
	require.Equal(t, "entries", string(kept))
}
