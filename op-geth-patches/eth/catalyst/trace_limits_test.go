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

package catalyst

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/eth/tracers"
	"github.com/ethereum/go-ethereum/node"
	"github.com/stretchr/testify/require"
)

const (
	testTraceMemory = 16 << 20
	tooLarge        = "the trace needs more than 16 MB of memory"
)

// startTracing changes tracers.Limits, so its tests cannot be parallel.
func startTracing(t *testing.T) *opNode {
	before := tracers.Limits
	t.Cleanup(func() { tracers.Limits = before })
	tracers.Limits.Memory, tracers.Limits.JavaScript = testTraceMemory, false
	return startOpNode(t, opNodeOptions{register: func(stack *node.Node, backend *eth.Ethereum) { stack.RegisterAPIs(tracers.APIs(backend.APIBackend)) }})
}

// repeated runs a body, which sees the number of rounds that are left on top of the stack.
func repeated(rounds int, body func(*program.Program)) []byte {
	p, start := program.New().Push(rounds).Jumpdest()
	body(p)
	return p.Push(1).Op(vm.SWAP1, vm.SUB, vm.DUP1).Push(start).Op(vm.JUMPI).Bytes()
}

func calling(to any, input int) func(*program.Program) {
	return func(p *program.Program) { p.StaticCall(nil, to, 0, input, 0, 0).Op(vm.POP) }
}

// traceCode traces a call of some code, with options such as `"tracer": "callTracer"`.
func (n *opNode) traceCode(code []byte, options string, others map[common.Address][]byte) (json.RawMessage, error) {
	to := common.HexToAddress("0x5555")
	accounts := map[common.Address]any{to: map[string]any{"code": hexutil.Bytes(code)}}
	for account, code := range others {
		accounts[account] = map[string]any{"code": hexutil.Bytes(code)}
	}
	config := json.RawMessage(fmt.Sprintf(`{%s, "timeout": "10m", "stateOverrides": %s}`, options, opJSON(n.t, accounts)))
	var trace json.RawMessage
	err := n.stack.Attach().Call(&trace, "debug_traceCall", map[string]any{"to": to, "gas": hexutil.Uint64(16_000_000)}, "latest", config)
	return trace, err
}

func named(tracer string) string { return fmt.Sprintf(`"tracer": %q`, tracer) }

func TestTraceMemory(t *testing.T) {
	n := startTracing(t)
	const helper, nobody = 0x6666, 0x7777
	helpers := func(p *program.Program) map[common.Address][]byte {
		return map[common.Address][]byte{common.HexToAddress("0x6666"): p.Bytes()}
	}
	largeCodes := map[common.Address][]byte{}
	for i := range 80 {
		largeCodes[common.BytesToAddress([]byte{1, byte(i + 1)})] = make([]byte, 24<<10)
	}
	frames := []string{named("callTracer"), named("flatCallTracer"), named("erc7562Tracer"), `"tracer": "muxTracer", "tracerConfig": {"callTracer": {}, "4byteTracer": {}}`}
	for name, c := range map[string]struct {
		rounds  int
		body    func(*program.Program)
		others  map[common.Address][]byte
		tracers []string
	}{
		"inputs":  {4000, calling(nobody, 64<<10), nil, frames},
		"outputs": {1000, calling(helper, 0), helpers(program.New().Return(0, 8<<10)), frames},
		"reverts": {1000, calling(helper, 0), helpers(program.New().Push(8 << 10).Push(0).Op(vm.REVERT)), frames},
		"frames":  {100_000, calling(nobody, 0), nil, frames},
		"logs": {200, func(p *program.Program) { p.Push(8 << 10).Push(0).Op(vm.LOG0) }, nil,
			[]string{`"tracer": "callTracer", "tracerConfig": {"withLog": true}`}},
		"codes": {len(largeCodes), func(p *program.Program) { p.Op(vm.DUP1).Push(0x100).Op(vm.ADD, vm.BALANCE, vm.POP) }, largeCodes,
			[]string{named("prestateTracer"), `"tracer": "prestateTracer", "tracerConfig": {"diffMode": true}`}},
		"preimages": {1000, func(p *program.Program) {
			p.Op(vm.DUP1).Push(0).Op(vm.MSTORE).Push(64<<10).Push(0).Op(vm.KECCAK256, vm.POP)
		}, nil,
			[]string{named("keccak256PreimageTracer"), named("erc7562Tracer")}},
		"transient slots": {100_000, func(p *program.Program) { p.Op(vm.DUP1, vm.TLOAD, vm.POP) }, nil, []string{named("erc7562Tracer")}},
		"steps":           {200_000, func(*program.Program) {}, nil, []string{`"disableStack": true`, `"limit": 9000000000`}},
		"memory":          {1000, func(p *program.Program) { p.Push(16<<10).Op(vm.MLOAD, vm.POP) }, nil, []string{`"enableMemory": true`}},
		"storage":         {5000, func(p *program.Program) { p.Op(vm.DUP1, vm.SLOAD, vm.POP) }, nil, []string{`"disableStorage": false`}},
	} {
		for _, tracer := range c.tracers {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := n.traceCode(repeated(c.rounds, c.body), tracer, c.others)
			runtime.ReadMemStats(&after)
			require.ErrorContains(t, err, tooLarge, "%s with %s", name, tracer)
			// This counts garbage too, and the request.
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(6*testTraceMemory), "%s with %s: it is refused only after the memory is taken", name, tracer)

			_, err = n.traceCode(repeated(2, c.body), tracer, c.others)
			require.NoError(t, err, "a few %s with %s", name, tracer)
		}
	}
}

func TestTraceOfManyTracers(t *testing.T) {
	n := startTracing(t)
	nested := func(levels int) string {
		return `"tracer": "muxTracer", "tracerConfig": ` + strings.Repeat(`{"callTracer": {}, "muxTracer": `, levels) + "{}" + strings.Repeat("}", levels)
	}
	code := repeated(4, calling(0x7777, 64<<10))
	_, err := n.traceCode(code, nested(1), nil)
	require.NoError(t, err)
	_, err = n.traceCode(code, nested(7), nil)
	require.ErrorContains(t, err, tooLarge)
	_, err = n.traceCode(code, nested(8), nil)
	require.ErrorContains(t, err, "too many tracers")
}

func TestTraceKeepsTheCallersLimit(t *testing.T) {
	trace, err := startTracing(t).traceCode(repeated(200_000, func(*program.Program) {}), `"limit": 1000`, nil)
	require.NoError(t, err)
	require.Less(t, len(trace), 2000)
}

func TestTraceInJavaScript(t *testing.T) {
	n := startTracing(t)
	script := `{result: function() { return 1 }, fault: function() {}}`
	all := []string{named(script), named("opcountTracer"), fmt.Sprintf(`"tracer": "muxTracer", "tracerConfig": {%q: {}}`, script)}
	for _, tracer := range all {
		_, err := n.traceCode(nil, tracer, nil)
		require.ErrorContains(t, err, "--rpc.jstracers")
	}
	tracers.Limits.JavaScript = true
	for _, tracer := range all {
		_, err := n.traceCode(nil, tracer, nil)
		require.NoError(t, err)
	}
}

// Each transaction's trace fits. Together they do not, but only their results add up.
func TestTraceMemoryOfABlock(t *testing.T) {
	n := startTracing(t)
	client, tracer := n.stack.Attach(), map[string]string{"tracer": "callTracer"}
	nonce := uint64(0)
	blockOf := func(count int) (last *types.Transaction) {
		var txs []*types.Transaction
		for range count {
			txs = append(txs, opTx(0, types.DynamicFeeTx{Nonce: nonce, Gas: 1_000_000, Data: repeated(4, calling(0x7777, 64<<10))}))
			nonce++
		}
		n.accept(n.build(n.attrs(n.head(), txs...)))
		return txs[count-1]
	}
	blockOf(2)
	require.NoError(t, client.Call(new(json.RawMessage), "debug_traceBlockByNumber", "latest", tracer))
	last := blockOf(6)
	require.NoError(t, client.Call(new(json.RawMessage), "debug_traceTransaction", last.Hash(), tracer))
	for _, options := range []any{tracer, map[string]bool{"enableMemory": true}} {
		require.ErrorContains(t, client.Call(new(json.RawMessage), "debug_traceBlockByNumber", "latest", options), tooLarge)
	}
}
