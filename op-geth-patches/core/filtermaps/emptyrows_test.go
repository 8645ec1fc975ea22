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

package filtermaps

import (
	"math/rand"
	"testing"

	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/stretchr/testify/require"
)

// Rows are written in any order, also over those of an earlier process. The database must have what was written last.
func TestEmptyRowsAreNotRewritten(t *testing.T) {
	const maps, rowsOfMap, writes = 70, 3, 5000
	rng := rand.New(rand.NewSource(1))
	f := &FilterMaps{db: rawdb.NewMemoryDatabase(), Params: DefaultParams}
	f.deriveFields()
	skipped := 0
	for range writes {
		if rng.Intn(50) == 0 { // a restart
			f.emptyRows = nil
		}
		first, rowIndex := uint32(rng.Intn(maps)), uint32(rng.Intn(rowsOfMap))
		indices, rows := []uint32{first, first + 1}, make([]FilterRow, 2)
		for i := range rows {
			for range []int{0, 0, 0, 1, int(f.baseRowLength) + 1}[rng.Intn(5)] {
				rows[i] = append(rows[i], uint32(rng.Intn(1000)))
			}
		}
		batch := f.db.NewBatch()
		require.NoError(t, f.storeFilterMapRows(batch, indices, rowIndex, rows))
		if batch.ValueSize() == 0 {
			skipped++
		}
		require.NoError(t, batch.Write())
		stored, err := f.getFilterMapRows(indices, rowIndex, false)
		require.NoError(t, err)
		for i := range rows {
			require.True(t, rows[i].Equal(stored[i]), "row %d of map %d is %v, expected %v", rowIndex, indices[i], stored[i], rows[i])
		}
	}
	require.Greater(t, skipped, writes/50)
}
