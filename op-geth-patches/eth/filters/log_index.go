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
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
)

// The chain waits for the event loop, which compares each log with each value of each filter. Thousands of filters with a thousand
// values would take it minutes for a block of many logs. With an index, a filter costs its values plus the logs.

// logIndex is that of one event.
type logIndex struct {
	logs    []*types.Log
	columns [1 + maxTopics]*logColumn // the address, and the topics. Each is made when a filter needs it
	turn    int                       // counts the filters
}

// logColumn numbers the values that the logs have in one place. Number 0 is for a log that has none there.
type logColumn struct {
	numbers  map[common.Hash]int32
	ofLog    []int32
	wantedIn []int // by number: the last turn whose filter has had that value
}

func (x *logIndex) column(place int) *logColumn {
	if x.columns[place] != nil {
		return x.columns[place]
	}
	c := &logColumn{numbers: map[common.Hash]int32{}, ofLog: make([]int32, len(x.logs))}
	for i, log := range x.logs {
		if place > len(log.Topics) {
			continue
		}
		value := common.BytesToHash(log.Address[:])
		if place > 0 {
			value = log.Topics[place-1]
		}
		if c.numbers[value] == 0 {
			c.numbers[value] = int32(len(c.numbers) + 1)
		}
		c.ofLog[i] = c.numbers[value]
	}
	c.wantedIn = make([]int, len(c.numbers)+1)
	x.columns[place] = c
	return c
}

// want says whether any log has the value.
func (c *logColumn) want(value common.Hash, turn int) bool {
	number, known := c.numbers[value]
	if known {
		c.wantedIn[number] = turn
	}
	return known
}

// narrow returns the logs that have a subscription's addresses and topics, and the subscription without those values.
func (x *logIndex) narrow(s *subscription) (*subscription, []*types.Log) {
	rest := *s
	rest.logsCrit.Addresses, rest.logsCrit.Topics = nil, make([][]common.Hash, len(s.logsCrit.Topics))
	conditions, possible := x.mark(s.logsCrit.Addresses, s.logsCrit.Topics)
	switch {
	case !possible:
		return &rest, nil
	case len(conditions) == 0:
		return &rest, x.logs
	}
	var logs []*types.Log
	for i, log := range x.logs {
		if x.meets(conditions, i) {
			logs = append(logs, log)
		}
	}
	return &rest, logs
}

// mark begins a filter's turn, and returns the columns in which it wants certain values.
func (x *logIndex) mark(addresses []common.Address, topics [][]common.Hash) (conditions []*logColumn, possible bool) {
	x.turn++
	if len(addresses) > 0 {
		c, found := x.column(0), false
		for _, address := range addresses {
			found = c.want(common.BytesToHash(address[:]), x.turn) || found
		}
		if !found {
			return nil, false
		}
		conditions = append(conditions, c)
	}
	for i, values := range topics {
		if len(values) == 0 {
			continue
		}
		c, found := x.column(1+i), false
		for _, value := range values {
			found = c.want(value, x.turn) || found
		}
		if !found {
			return nil, false
		}
		conditions = append(conditions, c)
	}
	return conditions, true
}

func (x *logIndex) meets(conditions []*logColumn, log int) bool {
	for _, c := range conditions {
		if c.wantedIn[c.ofLog[log]] != x.turn {
			return false
		}
	}
	return true
}
