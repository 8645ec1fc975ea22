package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/ethclient"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reverts"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const codeReverted = 3

// question is what eth_call, eth_estimateGas and debug_traceCall have in common.
type question struct{ call, block, state, header param }

// number is that of the block, or its tag. It is false for a hash, and for what names no block.
func (q question) number() (gethrpc.BlockNumber, bool) {
	if q.block == nil || bytes.Equal(*q.block, *latestTag) {
		return gethrpc.LatestBlockNumber, true
	}
	var block gethrpc.BlockNumberOrHash
	if !decodes(q.block, &block) {
		return 0, false
	}
	return block.Number()
}

func (q question) newest() bool {
	number, _ := q.number()
	return number == gethrpc.LatestBlockNumber || number == gethrpc.PendingBlockNumber
}

func (q question) overrides() (state overrides, readable bool) {
	readable = q.state == nil || decodes(q.state, &state)
	return state, readable
}

// callArgs are those of eth_call.
type callArgs struct {
	ethrpc.Call
	Data   hexutil.Bytes
	Tip    *hexutil.Big `json:"maxPriorityFeePerGas"`
	FeeCap *hexutil.Big `json:"maxFeePerGas"`
}

// readCall also returns the fields, of which null ones count as absent. It returns nil for what is no call: the client has the
// better error.
func readCall(call param) (args *callArgs, fields map[string]any) {
	var given map[string]param
	if call == nil || json.Unmarshal(*call, &given) != nil {
		return nil, nil
	}
	fields = map[string]any{}
	for name, value := range given {
		if value != nil {
			fields[name] = value
		}
	}
	if data, err := json.Marshal(fields); err != nil || json.Unmarshal(data, &args) != nil {
		return nil, nil
	}
	if len(args.Input) == 0 {
		args.Input = args.Data
	}
	return args, fields
}

// argsOf is readCall without the fields. That takes three passes, which only a call with null fields needs.
func argsOf(call param) (args *callArgs) {
	if !decodes(call, &args) || args == nil {
		args, _ = readCall(call)
	} else if len(args.Input) == 0 {
		args.Input = args.Data
	}
	return args
}

func empty(object param) bool {
	var fields map[string]json.RawMessage
	return object == nil || json.Unmarshal(*object, &fields) == nil && len(fields) == 0
}

// reverted is the error of a call that has failed, as clients give it; nil if it has not.
func reverted(a *synccall.Answer) error {
	if a.Succeeded {
		return nil
	}
	return revertOf(a)
}

func revertOf(a *synccall.Answer) *ethrpc.CallError {
	data := a.ReturnData
	if a.Aborted {
		data = calltree.ErrorData(a.Reason)
	}
	return &ethrpc.CallError{Code: codeReverted, Message: "execution reverted: " + a.Reason, Data: hexutil.Encode(data)}
}

// explainPredeploy adds a predeploy's reason to a client's revert, of which wallets would show only the selector. The data stays.
func explainPredeploy(err error) error {
	data, _ := ethclient.RevertErrorData(err)
	if reason, ok := reverts.Explain(data); ok {
		return &ethrpc.CallError{Code: codeReverted, Message: "execution reverted: " + reason, Data: hexutil.Encode(data)}
	}
	return err
}

func (m *eth) Call(ctx context.Context, call, block, state, header param) (any, error) {
	q := question{call, block, state, header}
	here, answered := m.callHere(ctx, q)
	if !answered {
		here = inPlace(ctx, m.link.calls, func() local { return m.callLocally(ctx, q, argsOf(call)) })
	}
	if here.verdict != remote {
		return here.result, explainPredeploy(here.err)
	}
	a, err := m.follow(ctx, q, argsOf(call), synccall.Query{})
	if err != nil {
		return nil, err
	}
	return hexutil.Bytes(a.ReturnData), reverted(a)
}

func (m *eth) EstimateGas(ctx context.Context, call, block, state, header param) (any, error) {
	gas, _, err := m.estimate(ctx, question{call, block, state, header})
	return gas, err
}

// estimate also returns the answer to a remote call.
func (s *server) estimate(ctx context.Context, q question) (gas any, a *synccall.Answer, err error) {
	args := argsOf(q.call)
	here := inPlace(ctx, s.link.calls, func() local { return s.estimateLocally(ctx, q, args) })
	if here.verdict != remote {
		return here.result, nil, explainPredeploy(here.err)
	}
	a, err = s.follow(ctx, q, args, synccall.Query{EstimateGas: true})
	if err != nil {
		return nil, nil, err
	}
	err = reverted(a)
	feeCap := cmp.Or(args.GasPrice, args.FeeCap)
	namesFees := cmp.Or(feeCap, args.Tip, new(hexutil.Big)).ToInt().Sign() > 0
	if err == nil && a.Needs != nil && namesFees {
		err = s.checkTip(a.Needs, cmp.Or(args.Tip, feeCap).ToInt(), feeCap.ToInt())
	}
	return hexutil.Uint64(a.Gas), a, err
}

// CallOn is a plain eth_call at the client of any chain. Forge scripts know one URL, and run the other chains' parts with it.
func (m *sharedseq) CallOn(ctx context.Context, chain hexutil.Uint64, call, block, state, header param) (json.RawMessage, error) {
	id := sequence.ChainID(chain)
	if m.Clients[id] == nil {
		return nil, ethrpc.Invalid("chain %s has no gateway here: expected one of %v", id, slices.Sorted(maps.Keys(m.Clients)))
	}
	to := m.callees.clients[id].link
	out, err := to.pass(ctx, to.calls, "eth_call", call, block, state, header)
	if id != m.chain.ID && retryKind(err) == kindClientDown {
		err = tryAgain(kindChainAway, client.CodeUnavailable, "%v", err)
	}
	return out, err
}
