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

package pathdb

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A database stops cleanly, starts, goes back, grows again and crashes, and its journal is still that of the stop.
func TestJournalFromBeforeARewind(t *testing.T) {
	maxDiffLayers = 12 // the write buffer is flushed at as many
	defer func() { maxDiffLayers = 128 }()
	const persistent, journaled = 4, 12 // states: the one on disk, and the journal's disk layer

	for back := persistent; back <= journaled; back += 2 {
		for _, history := range []int{back, journaled, journaled + 2} {
			t.Run(fmt.Sprintf("back to %d, history up to %d", back, history), func(t *testing.T) {
				buffer := 64 << 20
				ts := newTester(t, &testerConfig{layers: persistent, journalDir: t.TempDir(), writeBuffer: &buffer})
				defer ts.release()
				require.NoError(t, ts.db.Commit(ts.lastHash(), false))
				ts.extend(journaled - persistent + maxDiffLayers)
				require.NoError(t, ts.db.Journal(ts.lastHash()))
				stopped := slices.Clone(ts.roots)
				journal, err := os.ReadFile(ts.db.journalPath())
				require.NoError(t, err)
				ts.reopen(t)

				rewound := back < journaled
				if rewound {
					require.NoError(t, ts.db.Recover(stopped[back-1]))
					require.NoFileExists(t, ts.db.journalPath())
					ts.goBackTo(back)
					ts.extend(history - back + maxDiffLayers)
					require.NoError(t, os.WriteFile(ts.db.journalPath(), journal, 0o600)) // as earlier versions have left it
				}
				ts.reopen(t)

				if !rewound {
					require.NoError(t, ts.verifyState(stopped[len(stopped)-1]), "a true journal is loaded")
					return
				}
				require.Equal(t, stopped[persistent-1], ts.db.tree.bottom().rootHash())
				require.NoFileExists(t, ts.db.journalPath())
				require.NoError(t, ts.verifyState(stopped[persistent-1]))
				require.NoError(t, ts.db.Recover(stopped[0]))
				require.NoError(t, ts.verifyState(stopped[0]))
			})
		}
	}
}

// reopen starts the database again without writing a journal.
func (ts *tester) reopen(t *testing.T) {
	require.NoError(t, ts.db.Close())
	ts.db = New(ts.db.diskdb, ts.db.config, false)
}

// goBackTo makes the tester go on from an earlier state.
func (ts *tester) goBackTo(states int) {
	ts.roots = ts.roots[:states]
	ts.accounts = copyAccounts(ts.snapAccounts[ts.lastHash()])
	ts.storages = copyStorages(ts.snapStorages[ts.lastHash()])
}
