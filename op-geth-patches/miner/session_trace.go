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
	"bytes"
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/vm"
)

// Anybody can have a transaction traced, so a trace has limits, which the callTracer lacks.
const (
	maxTraceCalls = 256
	maxTraceBytes = 32 << 10 // of all inputs and outputs; after that, each keeps its selector
	maxCallBytes  = 1 << 10  // of one input or output

	// The traces of probes are merged over several chains, and have the calls of a router too.
	maxProbeCalls = 1024
	maxProbeBytes = 128 << 10
)

// SessionCall is a call with the calls that it made, in the layout of the callTracer.
type SessionCall struct {
	Type    string         `json:"type"`
	From    common.Address `json:"from"`
	To      common.Address `json:"to"`
	Value   *hexutil.Big   `json:"value,omitempty"`
	Gas     hexutil.Uint64 `json:"gas"`
	GasUsed hexutil.Uint64 `json:"gasUsed"`
	Input   hexutil.Bytes  `json:"input"`
	Output  hexutil.Bytes  `json:"output,omitempty"`
	Error   string         `json:"error,omitempty"`
	Calls   []*SessionCall `json:"calls,omitempty"`
	// Truncated says that Input or Output is cut short. Omitted counts the calls that are missing below this one.
	Truncated bool           `json:"truncated,omitempty"`
	Omitted   hexutil.Uint64 `json:"omitted,omitempty"`
}

type tracedKey struct{}

// Traced has the transactions that a session runs within the context set SessionResult.Trace.
func Traced(ctx context.Context) context.Context { return context.WithValue(ctx, tracedKey{}, true) }

// callTrace records the calls of one transaction.
type callTrace struct {
	root         *SessionCall
	open         []*SessionCall // recorded calls that have not returned, by depth
	calls, bytes int

	maxCalls, maxBytes int
}

func (t *callTrace) hooks() *tracing.Hooks { return &tracing.Hooks{OnEnter: t.enter, OnExit: t.exit} }

func (t *callTrace) enter(depth int, typ byte, from, to common.Address, input []byte, gas uint64, value *big.Int) {
	if t.calls == t.maxCalls {
		if n := len(t.open); n > 0 {
			t.open[n-1].Omitted++
		}
		return
	}
	t.calls++
	c := &SessionCall{Type: vm.OpCode(typ).String(), From: from, To: to, Gas: hexutil.Uint64(gas)}
	c.Input = t.keep(c, input)
	if value != nil {
		c.Value = (*hexutil.Big)(new(big.Int).Set(value))
	}
	if n := len(t.open); n > 0 {
		t.open[n-1].Calls = append(t.open[n-1].Calls, c)
	} else {
		t.root = c
	}
	t.open = append(t.open, c)
}

func (t *callTrace) exit(depth int, output []byte, gasUsed uint64, err error, _ bool) {
	if depth != len(t.open)-1 {
		return // it was omitted
	}
	c := t.open[depth]
	t.open = t.open[:depth]
	c.GasUsed = hexutil.Uint64(gasUsed)
	c.Output = t.keep(c, output)
	if err != nil {
		c.Error = err.Error()
	}
}

// cut sets the gas of a call that will not return, from what it and the calls below it have left.
func (t *callTrace) cut(depth int, left uint64) {
	if depth < len(t.open) {
		c := t.open[depth]
		c.GasUsed = c.Gas - hexutil.Uint64(left)
	}
}

// keep copies as much of a call's data as the limits allow.
func (t *callTrace) keep(c *SessionCall, data []byte) []byte {
	n := min(len(data), maxCallBytes, max(t.maxBytes-t.bytes, 4))
	t.bytes += n
	c.Truncated = c.Truncated || n < len(data)
	return bytes.Clone(data[:n])
}
