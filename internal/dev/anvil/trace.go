package anvil

import (
	"encoding/json"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

// question has the params of eth_call.
type question struct {
	chain             *network.Chain
	call, block       any
	overrides, header json.RawMessage // may be nil
}

// traceCall returns one call, with those that it makes on all chains. A local call has no budget.
func (e *explainer) traceCall(q question) ([]client.Frame, *client.Budget, error) {
	var root gateway.Trace
	options := map[string]any{"tracer": "callTracer", "stateOverrides": q.overrides, "blockOverrides": q.header}
	err := e.net.Ask(q.chain.Gateway, &root, "debug_traceCall", q.call, q.block, options)
	if err != nil && strings.Contains(err.Error(), "on top of pending") { // op-geth does not trace there, and so the call is local
		options["blockOverrides"] = map[string]any{
			"number":        hexutil.Uint64(q.chain.Head().Number.Uint64() + 1),
			"time":          hexutil.Uint64(e.net.Clock.Next()),
			"baseFeePerGas": (*hexutil.Big)(q.chain.NextBaseFee()),
		}
		err = e.net.Ask(q.chain.Client, &root, "debug_traceCall", q.call, "latest", options)
	}
	if root.ChainID == nil {
		root.ChainID = new(hexutil.Uint64(q.chain.ID))
	}
	if root.RevertReason == "" { // op-geth explains only Error and Panic
		calltree.ExplainReverts(&root.Frame)
	}
	return []client.Frame{root.Frame}, root.Budget, err
}

// trace is dev_trace: the calls of a mined transaction or of a call, as text.
func (n *Node) trace(r *request) (any, error) {
	if r.has(0) && r.params[0][0] == '{' {
		calls, budget, err := n.explain.traceCall(question{chain: r.chain, call: r.params[0], block: r.headNumber()})
		return n.explain.tree(calls, budget), err
	}
	var hash common.Hash
	if err := r.decode(1, &hash); err != nil {
		return nil, err
	}
	ran, err := n.net.Execution(hash)
	if err != nil {
		return nil, err
	}
	return n.explain.describe(hash, ran), nil
}

const forkHint = "This call goes to another chain, which a trace of one chain cannot follow. " +
	"See all chains with: sharedseq-dev trace --rpc-url <this URL> <transaction hash>, or <to> <calldata>"

// getCode shows code at synccall.Want, which no chain has. Tools like `cast run` copy a chain's state into an EVM of their own. There the
// router calls that address, and reverts with a bare selector. The code logs what to do instead.
func (n *Node) getCode(r *request) (any, error) {
	var account common.Address
	if !r.has(0) || json.Unmarshal(r.params[0], &account) != nil {
		return n.pass(r)
	}
	if account != synccall.Want {
		return n.codeOf(account, r)
	}
	data := calltree.ErrorData(forkHint)
	copy(data, crypto.Keccak256([]byte("log(string)"))[:4])
	code := program.New().Mstore(data, 0).StaticCall(nil, common.BytesToAddress(consoleAddress), 0, len(data), 0, 0)
	return hexutil.Bytes(code.Bytes()), nil
}
