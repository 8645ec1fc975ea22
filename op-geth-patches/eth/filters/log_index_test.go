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
	"math/big"
	"math/rand"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

func drawn[T any](r *rand.Rand, most int, one func() T) (list []T) {
	for range r.Intn(most + 1) {
		list = append(list, one())
	}
	return list
}

func TestIndexMatchesAsUpstreamDoes(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	address := func() common.Address { return common.Address{19: byte(r.Intn(4))} }
	topic := func() common.Hash { return common.Hash{31: byte(r.Intn(4))} }
	matches := 0
	for range 300 {
		logs := drawn(r, 30, func() *types.Log {
			return &types.Log{Address: address(), Topics: drawn(r, maxTopics, topic), BlockNumber: uint64(r.Intn(4))}
		})
		all := map[rpc.ID]*subscription{}
		for range 20 {
			topics := drawn(r, maxTopics, func() []common.Hash { return drawn(r, 3, topic) })
			criteria := ethereum.FilterQuery{FromBlock: big.NewInt(r.Int63n(3) - 1), Addresses: drawn(r, 3, address), Topics: topics}
			all[rpc.NewID()] = &subscription{logsCrit: criteria, logs: make(chan []*types.Log, 1)}
		}
		new(EventSystem).handleLogs(filterIndex{LogsSubscription: all}, logs)
		for _, s := range all {
			close(s.logs)
			want := filterLogs(logs, s.logsCrit.FromBlock, nil, s.logsCrit.Addresses, s.logsCrit.Topics)
			require.Equal(t, want, <-s.logs)
			matches += len(want)
		}
	}
	require.Greater(t, matches, 5000)
}

// Without the index this takes a trillion comparisons, and the test runs out of time.
func TestManyFiltersMeetManyLogs(t *testing.T) {
	logs, addresses := make([]*types.Log, 100_000), make([]common.Address, 1000)
	for i := range logs {
		logs[i] = &types.Log{Address: emitter}
	}
	all := map[rpc.ID]*subscription{}
	for range 10_000 {
		all[rpc.NewID()] = &subscription{logsCrit: ethereum.FilterQuery{Addresses: addresses}}
	}
	interested := &subscription{logsCrit: ethereum.FilterQuery{Addresses: append(addresses, emitter)}, logs: make(chan []*types.Log, 1)}
	all[rpc.NewID()] = interested
	new(EventSystem).handleLogs(filterIndex{LogsSubscription: all}, logs)
	require.Len(t, <-interested.logs, len(logs))
}
