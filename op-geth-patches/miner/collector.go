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

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// collectEvery is how many seconds of garbage may gather.
const collectEvery = 5

// PaceCollector lets a busy process gather up to so many bytes of garbage, where the collector's percentage allows less. Full
// blocks otherwise have the whole heap marked several times a second. A quiet process keeps its size, and GOMEMLIMIT still
// holds. It never returns, unless GOGC is set.
//
// Where the percentage allows more than those bytes, it falls, though not below floor. Memory that strangers hold then no longer
// counts twice.
func PaceCollector(most, floor uint64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	read := func(name string) uint64 {
		s := []metrics.Sample{{Name: name}}
		metrics.Read(s)
		return s[0].Value.Uint64()
	}
	const percent, allocated = "/gc/gogc:percent", "/gc/heap/allocs:bytes"
	usual, before := read(percent), read(allocated)
	for range time.Tick(time.Second) {
		now := read(allocated)
		live := read("/gc/heap/live:bytes") + read("/gc/scan/stack:bytes")
		want := collectorPercent(leastPercent(usual, floor, live, most), live, now-before, most)
		if before = now; want != read(percent) { // a change stops the world
			debug.SetGCPercent(int(want))
		}
	}
}

func leastPercent(usual, floor, live, most uint64) uint64 {
	return min(usual, max(floor, 100*most/max(live, 1)))
}

// collectorPercent is bounded, as the live heap may multiply before the next look at it.
func collectorPercent(least, live, perSecond, most uint64) uint64 {
	return max(least, min(100*min(collectEvery*perSecond, most)/max(live, 1), 400))
}
