package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/pinned"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const codeReverted = 3

// question is what eth_call, eth_estimateGas and debug_traceCall have in common.
type question struct{ call, block, state, header param }

// callArgs are those of eth_call.
type callArgs struct {
	ethrpc.Call
	Data   hexutil.Bytes
	Tip    *hexutil.Big `json:"maxPriorityFeePerGas"`
	FeeCap *hexutil.Big `json:"maxFeePerGas"`

	next *uint64 // its sender's nonce, if it was tried as a transaction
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

// reaches says whether a call reaches another chain. An estimate is for a transaction of the next block.
func (s *server) reaches(ctx context.Context, q question, args *callArgs, estimate bool) (bool, error) {
	var state overrides
	switch {
	case args == nil || !s.Pool.Brackets(s.chain.ID) || q.state != nil && json.Unmarshal(*q.state, &state) != nil:
		return false, nil //nolint:nilerr // the client has the better error
	case synccall.Insists(args.AccessList):
		return true, nil
	case len(state) == 0 && s.callsNobody(ctx, &args.Call):
		return false, nil
	}
	var t trial
	var err error
	block := cmp.Or(q.block, new(json.RawMessage(`"latest"`)))
	latest := ethrpc.Names(block, gethrpc.LatestBlockNumber)
	if estimate && (latest || ethrpc.Names(block, gethrpc.PendingBlockNumber)) {
		head, next, away := s.head(ctx, args.From)
		if away != nil {
			return false, away
		}
		if t, err = s.tryNext(ctx, args.Call, head, state); err == nil && len(state) == 0 && (t.remote || t.succeeded) {
			args.next = &next
		}
	}
	if !t.remote && (!estimate || !latest) {
		t, err = s.try(ctx, args.Call, block, state)
	}
	if errors.Is(err, errNoList) {
		return false, nil
	}
	return t.remote, err
}

func (s *server) query(c *ethrpc.Call, q synccall.Query) synccall.Query {
	q.Chain = uint64(s.chain.ID)
	q.Call = engine.Call{From: c.From, Create: c.To == nil, Data: c.Input, Gas: uint64(c.Gas), Value: c.Value.ToInt(), AccessList: c.AccessList, AuthList: c.Authorizations}
	if c.To != nil {
		q.Call.To = *c.To
	}
	return q
}

// answer has the client answer a method, unless the call reaches another chain. Then it returns the answer to a query.
func (s *server) answer(ctx context.Context, q question, call *callArgs, query synccall.Query, method string, args ...any) (json.RawMessage, *synccall.Answer, error) {
	var local json.RawMessage
	asked := make(chan error, 1)
	go func() { asked <- s.chain.Ask(ctx, &local, method, args...) }()
	remote, err := s.reaches(ctx, q, call, query.EstimateGas)
	if failure := <-asked; !remote {
		return local, nil, cmp.Or(err, failure)
	}
	if query.On, err = s.pin(q); err != nil {
		return nil, nil, err
	}
	a, err := s.Sequencer.Query(ctx, s.query(&call.Call, query))
	if err == nil && errors.Is(a.Refused, synccall.ErrEffectsUnknown) { // an older op-geth: this node's own EVM can tell
		query.On = s.newestSealed()
		a, err = s.Sequencer.Query(ctx, s.query(&call.Call, query))
	}
	if err != nil {
		return nil, nil, err
	}
	if a.Refused != nil {
		return nil, nil, a.Refused
	}
	return nil, a, nil
}

func empty(object param) bool {
	var fields map[string]json.RawMessage
	return object == nil || json.Unmarshal(*object, &fields) == nil && len(fields) == 0
}

func (s *server) newestSealed() pinned.View {
	return pinned.View{Chain: s.pinnedChain, Block: gethrpc.BlockNumberOrHashWithNumber(gethrpc.LatestBlockNumber)}
}

// pin returns the state that a question names, or nil for the newest agreed one.
func (s *server) pin(q question) (synccall.Querier, error) {
	v := s.newestSealed()
	var err error
	switch newest := q.block == nil || ethrpc.Names(q.block, gethrpc.LatestBlockNumber, gethrpc.PendingBlockNumber); {
	case !empty(q.header):
		return nil, ethrpc.Invalid("the call reaches another chain, and such calls take no block overrides: leave them out")
	case newest && empty(q.state):
		return nil, nil
	case !newest:
		v.Block = gethrpc.BlockNumberOrHash{}
		err = json.Unmarshal(*q.block, &v.Block)
	}
	if err == nil && q.state != nil {
		err = json.Unmarshal(*q.state, &v.Overrides)
	}
	if err = cmp.Or(err, v.Overrides.Check()); err != nil {
		return nil, ethrpc.Invalid("the call's block or overrides: %v", err)
	}
	return v, nil
}

func (s *server) pinnedChain(chain uint64) (pinned.Chain, error) {
	switch id := sequence.ChainID(chain); {
	case !s.Pool.Brackets(id):
		return pinned.Chain{}, synccall.ErrNotOptedIn
	case s.Clients[id] == nil:
		return pinned.Chain{}, ethrpc.Invalid("the call reaches chain %s, which has no gateway at this node: ask for latest without overrides, or use another node", id)
	default:
		return pinned.Chain{Rollup: s.Rollups[id], Rules: s.Rules(s.Rollups[id]), Ask: s.chainOf(id).Ask}, nil
	}
}

// reverted is the error of a call that has failed, as clients give it; nil if it has not.
func reverted(a *synccall.Answer) error {
	if a.Succeeded {
		return nil
	}
	data := a.ReturnData
	if a.Aborted {
		data = calltree.ErrorData(a.Reason)
	}
	return &ethrpc.CallError{Code: codeReverted, Message: "execution reverted: " + a.Reason, Data: hexutil.Encode(data)}
}

func (m *eth) Call(ctx context.Context, call, block, state, header param) (any, error) {
	if err := m.chain.Admit(ctx, ethrpc.CostRead); err != nil {
		return nil, err
	}
	args, _ := readCall(call)
	local, a, err := m.answer(ctx, question{call, block, state, header}, args, synccall.Query{}, "eth_call", call, block, state, header)
	if a == nil {
		return local, err
	}
	return hexutil.Bytes(a.ReturnData), reverted(a)
}

func (m *eth) EstimateGas(ctx context.Context, call, block, state, header param) (any, error) {
	if err := m.chain.Admit(ctx, ethrpc.CostRead); err != nil {
		return nil, err
	}
	gas, _, err := m.estimate(ctx, question{call, block, state, header})
	return gas, err
}

// estimate also returns the answer to a remote call.
func (s *server) estimate(ctx context.Context, q question) (gas any, a *synccall.Answer, err error) {
	args, _ := readCall(q.call)
	var needs *fees.Measure
	if gas, a, err = s.answer(ctx, q, args, synccall.Query{EstimateGas: true}, "eth_estimateGas", q.call, q.block, q.state, q.header); a != nil {
		gas, needs, err = hexutil.Uint64(a.Gas), a.Needs, reverted(a)
	}
	if err != nil || args == nil {
		return gas, a, err
	}
	// Anybody can estimate in a sender's name, and a call may do less with little gas.
	if args.next != nil && args.Gas == 0 {
		s.estimates.put(keyOf(&args.Call), estimated{*args.next, needs})
	}
	if feeCap := cmp.Or(args.GasPrice, args.FeeCap); needs != nil && cmp.Or(feeCap, args.Tip, new(hexutil.Big)).ToInt().Sign() > 0 {
		err = s.checkTip(needs, cmp.Or(args.Tip, feeCap).ToInt(), feeCap.ToInt())
	}
	return gas, a, err
}

// CallOn is a plain eth_call at the client of any chain. Forge scripts know one URL, and run the other chains' parts with it.
func (m *sharedseq) CallOn(ctx context.Context, chain hexutil.Uint64, call, block, state, header param) (json.RawMessage, error) {
	id := sequence.ChainID(chain)
	if m.Clients[id] == nil {
		return nil, ethrpc.Invalid("chain %s has no gateway here: expected one of %v", id, slices.Sorted(maps.Keys(m.Clients)))
	}
	return m.chainOf(id).Read(ctx, "eth_call", call, block, state, header)
}
