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

// emptyRows remembers which rows of the newest group of maps are empty in the database. Upstream reads and rewrites all 65,536
// rows for each new map, because a crash may have left entries there. Most stay empty, and a busy chain begins a map every few
// seconds.
//
// Deleting parts of the index leaves this knowledge true. Only the indexer uses it.
type emptyRows map[uint32]emptyInGroup // by row index

type emptyInGroup struct {
	first uint32 // map of the group
	empty uint64 // bit i is for the map first+i
}

// note takes the base rows of a group, as they are written. An empty base row has no extension.
func (e *emptyRows) note(firstMap, rowIndex uint32, baseRows [][]uint32) {
	group := emptyInGroup{first: firstMap}
	for i, row := range baseRows {
		if len(row) == 0 {
			group.empty |= 1 << i
		}
	}
	if *e == nil {
		*e = emptyRows{}
	}
	(*e)[rowIndex] = group
}

// stayEmpty says whether the rows of some maps are empty, and known to be so in the database.
func (e emptyRows) stayEmpty(mapIndices []uint32, rowIndex uint32, rows []FilterRow) bool {
	group := e[rowIndex]
	for i, index := range mapIndices {
		wasEmpty := index >= group.first && group.empty&(1<<(index-group.first)) != 0
		if !wasEmpty || len(rows[i]) > 0 {
			return false
		}
	}
	return true
}
