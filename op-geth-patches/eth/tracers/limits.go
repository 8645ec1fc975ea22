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

package tracers

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/eth/tracers/logger"
)

// Gas does not bound a trace: a call's input costs no gas, however often it is passed, and a tracer copies it each time. So a meter
// sits between the EVM and the tracer. It charges for all that a tracer may keep, before the tracer sees it.

// Limits hold for every trace that the API makes. Set them before it serves.
var Limits = struct {
	// Memory is how many bytes one request may take, or one block of debug_traceChain.
	Memory int64
	// JavaScript allows tracers in that language. A script can allocate any amount at once, so Memory does not bound them.
	JavaScript bool
}{Memory: 256 << 20, JavaScript: true}

// What a trace takes until it is sent, in bytes, with its garbage.
const (
	// resultCost is for a byte of JSON, which the tracer and the server each encode and copy.
	resultCost = 8
	// dataCost is for a byte that a tracer copies, and then writes in hex.
	dataCost  = 2 * resultCost
	frameCost = 4 << 10
	entryCost = 512 // a log, a slot or an account
	// reasonFactor is for the output of a revert, which a tracer repeats as text, with up to six characters for a byte.
	reasonFactor = 4
	// A frame is encoded again for each frame around it. It counts once more for this many of those.
	depthStep = 32
)

// maxTracers bounds those of a muxTracer. Each level of its configuration is copied before any hook runs.
const maxTracers = 16

// minEntryGas is the least gas of an opcode that touches a slot or an account.
const minEntryGas = 100

var errJavaScript = errors.New("this is no native tracer, and tracers in JavaScript are off, because their memory cannot be bounded: " +
	"use one such as callTracer, or start op-geth with --rpc.jstracers if no stranger can call it")

// TraceMemory returns Limits.Memory. A gateway passes strangers' traces only to a client that has this method.
func (api *API) TraceMemory() hexutil.Uint64 { return hexutil.Uint64(Limits.Memory) }

// room counts the memory of one request. The transactions of a block share it.
type room struct{ used atomic.Int64 }

// take says whether the request is still within its limit.
func (r *room) take(bytes int64) bool { return r.used.Add(bytes) <= Limits.Memory }

// meter charges a room for the trace of one transaction.
type meter struct {
	room    *room
	tracers int64 // each keeps its own copies
	opcodes bool  // one of them keeps what opcodes touch
	cancel  func()

	charged  int64
	exceeded bool
	codes    map[common.Address]bool // those that are charged
}

// newMeter gives a transaction's context its meter.
func newMeter(ctx *Context) *meter {
	ctx.meter = &meter{room: ctx.room, codes: map[common.Address]bool{}}
	if ctx.room == nil {
		ctx.meter.room = new(room)
	}
	return ctx.meter
}

// admit is told of each tracer that is about to be made, also within a muxTracer. Callers outside the API have no meter.
func (ctx *Context) admit(name string, isJS bool) error {
	if ctx == nil || ctx.meter == nil {
		return nil
	}
	if isJS && !Limits.JavaScript {
		return errJavaScript
	}
	m := ctx.meter
	m.tracers++
	if m.tracers > maxTracers {
		return fmt.Errorf("too many tracers in one request: expected at most %d", maxTracers)
	}
	if name == "erc7562Tracer" || name == "keccak256PreimageTracer" {
		m.opcodes = true
	}
	return nil
}

// limitLogs returns a copy of config, with which the struct logger stops once its result is too large for the room.
// That result is then refused. A lower limit of the caller stays, and cuts the result short as ever.
func (m *meter) limitLogs(config *TraceConfig) *TraceConfig {
	var logs logger.Config
	if config.Config != nil {
		logs = *config.Config
	}
	most := max(1, int((Limits.Memory-m.room.used.Load())/resultCost))
	if logs.Limit <= 0 || logs.Limit > most {
		logs.Limit = most
	}
	limited := *config
	limited.Config = &logs
	return &limited
}

// charge says whether the tracers may go on. If not, it also ends the transaction.
func (m *meter) charge(bytes int) bool {
	if m.exceeded {
		return false
	}
	cost := int64(bytes) * m.tracers
	m.charged += cost
	if !m.room.take(cost) {
		m.exceeded = true
		m.cancel()
	}
	return !m.exceeded
}

func atDepth(depth, bytes int) int { return bytes * (1 + depth/depthStep) }

// watch puts the meter in front of a tracer. Once the room is used up, the tracer gets no more frames, and has no result.
func (m *meter) watch(t *Tracer) *Tracer {
	hooks := *t.Hooks
	if t.OnTxStart != nil {
		hooks.OnTxStart = func(env *tracing.VMContext, tx *types.Transaction, from common.Address) {
			metered := *env
			metered.StateDB = meteredState{env.StateDB, m}
			t.OnTxStart(&metered, tx, from)
		}
	}
	if t.OnEnter != nil {
		hooks.OnEnter = m.onEnter(t.OnEnter)
	}
	if t.OnExit != nil {
		hooks.OnExit = m.onExit(t.OnExit)
	}
	if t.OnOpcode != nil {
		hooks.OnOpcode = m.onOpcode(t.OnOpcode)
	}
	if t.OnLog != nil {
		hooks.OnLog = func(log *types.Log) {
			if m.charge(entryCost + dataCost*(len(log.Data)+common.HashLength*len(log.Topics))) {
				t.OnLog(log)
			}
		}
	}
	if t.OnTxEnd != nil {
		hooks.OnTxEnd = func(receipt *types.Receipt, err error) {
			if !m.exceeded {
				t.OnTxEnd(receipt, err)
			}
		}
	}
	return &Tracer{Hooks: &hooks, Stop: t.Stop, GetResult: func() (json.RawMessage, error) { return m.result(t) }}
}

func (m *meter) onEnter(next tracing.EnterHook) tracing.EnterHook {
	return func(depth int, typ byte, from, to common.Address, input []byte, gas uint64, value *big.Int) {
		if m.charge(atDepth(depth, frameCost+dataCost*len(input))) {
			next(depth, typ, from, to, input, gas, value)
		}
	}
}

func (m *meter) onExit(next tracing.ExitHook) tracing.ExitHook {
	return func(depth int, output []byte, gasUsed uint64, err error, reverted bool) {
		cost := dataCost * len(output)
		if reverted {
			cost *= reasonFactor
		}
		if m.charge(atDepth(depth, cost)) {
			next(depth, output, gasUsed, err, reverted)
		}
	}
}

func (m *meter) onOpcode(next tracing.OpcodeHook) tracing.OpcodeHook {
	return func(pc uint64, op byte, gas, cost uint64, scope tracing.OpContext, rData []byte, depth int, err error) {
		if m.opcodes {
			m.charge(atDepth(depth, opcodeCost(vm.OpCode(op), cost, scope)))
		}
		if !m.exceeded {
			next(pc, op, gas, cost, scope, rData, depth, err)
		}
	}
}

// opcodeCost is for the tracers that keep preimages, and the slots and accounts of each frame.
func opcodeCost(op vm.OpCode, gas uint64, scope tracing.OpContext) int {
	// A tracer pads memory by up to this much, also for an opcode that then fails.
	const maxPadding = 1 << 20
	stack := scope.StackData()
	switch {
	case op == vm.KECCAK256 && len(stack) >= 2:
		size := min(stack[len(stack)-2].Uint64(), uint64(len(scope.MemoryData())+maxPadding))
		return entryCost + dataCost*int(size)
	case gas >= minEntryGas:
		return entryCost
	}
	return 0
}

// result replaces the charges by the size of the result, which is all that stays while the block's next transactions are traced.
func (m *meter) result(t *Tracer) (json.RawMessage, error) {
	if m.exceeded {
		return nil, errTooLarge()
	}
	result, err := t.GetResult()
	if !m.room.take(resultCost*int64(len(result)) - m.charged) {
		return nil, errTooLarge()
	}
	return result, err
}

func errTooLarge() error {
	return fmt.Errorf("the trace needs more than %d MB of memory: ask for less, such as one transaction, or have the operator raise op-geth's --rpc.tracememory",
		Limits.Memory>>20)
}

// meteredState charges for the code that a tracer reads. prestateTracer keeps that of every account.
type meteredState struct {
	tracing.StateDB
	meter *meter
}

func (s meteredState) GetCode(account common.Address) []byte {
	code := s.StateDB.GetCode(account)
	if !s.meter.codes[account] {
		s.meter.codes[account] = true
		s.meter.charge(entryCost + dataCost*len(code))
	}
	return code
}
