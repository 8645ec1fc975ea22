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
	"context"
	"math"
	"sync"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/filtermaps"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/internal/ethapi"
	"github.com/ethereum/go-ethereum/rpc"
)

// maxLogsSize bounds the JSON of the logs of several blocks in one answer. The server needs about five times as much to send it.
// One block has no limit, as nobody could ask for less.
const maxLogsSize = 10 << 20

// MaxLogsSize returns that limit. By this method a gateway knows that the client bounds its answers.
func (api *FilterAPI) MaxLogsSize() hexutil.Uint64 { return maxLogsSize }

// searchMeter ends a search as soon as it has found too much. A nil one has no limit.
type searchMeter struct {
	first uint64

	mu      sync.Mutex // the index is searched in parallel
	size    int
	tooWide error
}

// limitSearch sets the filter's meter, and returns the index as the search has to use it. Callers over IPC or within the process
// are the operator's, and have no limit.
func (f *Filter) limitSearch(ctx context.Context, index filtermaps.MatcherBackend, first, last uint64) filtermaps.MatcherBackend {
	transport := rpc.PeerInfoFromContext(ctx).Transport
	oneBlock := first == last || first == math.MaxUint64 // which stands for the head
	if oneBlock || transport != "http" && transport != "ws" {
		return index
	}
	f.meter = &searchMeter{first: first}
	return meteredIndex{index, f}
}

// count adds logs that match, and returns the refusal once there are too many.
func (m *searchMeter) count(logs []*types.Log) error {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, log := range logs {
		m.size += ethapi.LogSize(log)
		if m.size > maxLogsSize && m.tooWide == nil {
			// Ponder and Subsquid know both phrases, of which the first is op-reth's. graph-node knows the second.
			m.tooWide = invalidParamsErr("query exceeds max results: the logs have more than %d MiB. Try with this block range [%#x, %#x]",
				maxLogsSize>>20, m.first, max(log.BlockNumber, m.first+1)-1)
		}
	}
	return m.tooWide
}

// refusal is the error of a search that has found too much, as the caller should get it, or nil.
func (m *searchMeter) refusal() error { return m.count(nil) }

type meteredIndex struct {
	filtermaps.MatcherBackend
	filter *Filter
}

func (i meteredIndex) GetLogByLvIndex(ctx context.Context, index uint64) (*types.Log, error) {
	log, err := i.MatcherBackend.GetLogByLvIndex(ctx, index)
	if log == nil || err != nil {
		return log, err
	}
	matches := filterLogs([]*types.Log{log}, nil, nil, i.filter.addresses, i.filter.topics)
	return log, i.filter.meter.count(matches)
}
