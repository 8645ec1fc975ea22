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

package miner

import "testing"

func TestSessionCollectorPercent(t *testing.T) {
	for name, c := range map[string]struct{ live, perSecond, want uint64 }{
		"quiet":               {100, 1, 25},
		"busy":                {100, 40, 200},
		"at the most garbage": {500, 1000, 100},
		"a large heap":        {10_000, 1000, 25},
		"no collection yet":   {0, 1000, 400},
	} {
		if got := collectorPercent(25, c.live, c.perSecond, 500); got != c.want {
			t.Errorf("%s: %d %%, expected %d", name, got, c.want)
		}
	}
}

func TestLargeHeapGathersNoMoreGarbage(t *testing.T) {
	const most = 100 << 20
	for live, want := range map[uint64]uint64{most / 2: 100, most: 100, 2 * most: 50, 10 * most: 20} {
		if got := collectorPercent(leastPercent(100, 20, live, most), live, 1<<30, most); min(got, 100) != want {
			t.Errorf("%d MB live: %d %%, expected %d", live>>20, got, want)
		}
	}
}
