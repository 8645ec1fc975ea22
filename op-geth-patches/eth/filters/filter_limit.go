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

package filters

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/internal/ethapi"
	"github.com/ethereum/go-ethereum/rpc"
)

// A filter gathers changes for minutes, whether or not anybody polls it, and a caller can make any number of filters.

const (
	// maxFiltersSize bounds all filters with their changes. It is above what a gateway lets its users install.
	maxFiltersSize = 96 << 20
	// sweepAfter is by how much they may grow until they are measured again.
	sweepAfter = 4 << 20

	filterSize  = 4 << 10 // with its goroutine
	pointerSize = 8
	// fullTxSize is for a transaction that a poll will answer with.
	fullTxSize = 1 << 10
)

// size leaves out the logs themselves, which all filters share.
func (f *filter) size() int {
	size := filterSize + common.AddressLength*len(f.crit.Addresses) + common.HashLength*cap(f.hashes) + pointerSize*(cap(f.logs)+cap(f.txs))
	for _, topics := range f.crit.Topics {
		size += common.HashLength * len(topics)
	}
	if f.fullTx {
		size += fullTxSize * len(f.txs)
	}
	return size
}

// grown follows each change that can make a filter larger. It needs filtersMu.
func (api *FilterAPI) grown(id rpc.ID) {
	f := api.filters[id]
	size := f.size()
	api.growth += max(size-f.counted, 0)
	f.counted = size
	if api.growth >= sweepAfter {
		api.growth = 0
		api.sweep()
	}
}

// sweep removes the largest filters until the rest have room. Their next poll gets "filter not found", as after a timeout.
func (api *FilterAPI) sweep() {
	total := 0
	for _, f := range api.filters {
		f.counted = f.size()
		total += f.counted
	}
	if total <= maxFiltersSize {
		return
	}
	largestFirst := slices.SortedFunc(maps.Values(api.filters), func(a, b *filter) int { return cmp.Compare(b.counted, a.counted) })
	for _, f := range largestFirst {
		if total <= maxFiltersSize {
			return
		}
		total -= f.counted
		delete(api.filters, f.s.ID)
		go f.s.Unsubscribe() // it waits for the event loop, which may wait for filtersMu
	}
}

// firstChanges divides a filter's logs into those of one answer, and those that wait for the next poll. It divides no block.
func firstChanges(logs []*types.Log) (first, rest []*types.Log) {
	size, blockStart := 0, 0
	for i, log := range logs {
		if log.BlockHash != logs[blockStart].BlockHash {
			blockStart = i
		}
		size += ethapi.LogSize(log)
		if size > maxLogsSize && blockStart > 0 {
			return logs[:blockStart], slices.Clone(logs[blockStart:])
		}
	}
	return logs, nil
}
