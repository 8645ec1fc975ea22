package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// recent is how old, in seconds, the block of a call to other chains may be. Wallets name the last block that they have seen.
const recent = 60

const codeReverted = 3

// question is what eth_call, eth_estimateGas and debug_traceCall have in common.
type question struct{ call, block, state, header param }

// remote returns the call if it reaches another chain. Whatever is wrong with it is left to the client.
func (s *server) remote(ctx context.Context, q question) *ethrpc.Call {
	var args struct {
		ethrpc.Call
		Data hexutil.Bytes
	}
	var state overrides
	if !s.Pool.Brackets(s.chain.ID) || q.call == nil || json.Unmarshal(*q.call, &args) != nil || q.state != nil && json.Unmarshal(*q.state, &state) != nil {
		return nil
	}
	if len(args.Input) == 0 {
		args.Input = args.Data
	}
	if t, _ := s.try(ctx, args.Call, cmp.Or(q.block, new(json.RawMessage(`"latest"`))), state); !t.remote {
		return nil
	}
	return &args.Call
}

// answer has the client answer a method, unless the call reaches another chain. Then it returns the answer to a query.
func (s *server) answer(ctx context.Context, q question, query synccall.Query, method string, args ...any) (json.RawMessage, *synccall.Answer, error) {
	remote := make(chan *ethrpc.Call, 1)
	go func() { remote <- s.remote(ctx, q) }()
	var local json.RawMessage
	err := s.chain.Ask(ctx, &local, method, args...)
	c := <-remote
	if c == nil {
		return local, nil, err
	}
	if !empty(q.state) || !empty(q.header) {
		return nil, nil, ethrpc.Invalid("the call reaches another chain, and such calls take no state or block overrides: leave them out")
	}
	if err := s.checkRecent(ctx, q.block); err != nil {
		return nil, nil, err
	}
	query.Chain = uint64(s.chain.ID)
	query.Call = engine.Call{From: c.From, Create: c.To == nil, Data: c.Input, Gas: uint64(c.Gas), Value: c.Value.ToInt(), AccessList: c.AccessList, AuthList: c.Authorizations}
	if c.To != nil {
		query.Call.To = *c.To
	}
	a, err := s.Sequencer.Query(ctx, query)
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

// checkRecent refuses a block that the newest state cannot stand in for.
func (s *server) checkRecent(ctx context.Context, block param) error {
	if block == nil || ethrpc.Names(block, gethrpc.LatestBlockNumber, gethrpc.PendingBlockNumber) {
		return nil
	}
	refusal := ethrpc.Invalid("the call reaches another chain, and such calls run on the newest state only: ask for latest, or a block of the last %d s", recent)
	var at gethrpc.BlockNumberOrHash
	if json.Unmarshal(*block, &at) != nil || at.BlockNumber != nil && *at.BlockNumber < 0 { // safe is never the newest
		return refusal
	}
	method, id := "eth_getBlockByNumber", any(at.BlockNumber)
	if at.BlockHash != nil {
		method, id = "eth_getBlockByHash", at.BlockHash
	}
	var asked, head struct{ Timestamp hexutil.Uint64 }
	if err := cmp.Or(s.chain.Ask(ctx, &asked, method, id, false), s.chain.Ask(ctx, &head, "eth_getBlockByNumber", "latest", false)); err != nil {
		return err
	}
	if asked.Timestamp+recent < head.Timestamp {
		return refusal
	}
	return nil
}

// reverted is the error of a call that has failed, as clients give it; nil if it has not.
func reverted(a *synccall.Answer) error {
	if a.Succeeded {
		return nil
	}
	data := a.ReturnData
	if a.Aborted { // tools show the data rather than the message, and know none of the router's errors
		text, err := abi.Arguments{{Type: abi.Type{T: abi.StringTy}}}.Pack(a.Reason)
		if err != nil {
			return err
		}
		data = slices.Concat(crypto.Keccak256([]byte("Error(string)"))[:4], text)
	}
	return &ethrpc.CallError{Code: codeReverted, Message: "execution reverted: " + a.Reason, Data: hexutil.Encode(data)}
}

func (m *eth) Call(ctx context.Context, call, block, state, header param) (any, error) {
	if err := m.chain.Admit(ctx, ethrpc.CostRead); err != nil {
		return nil, err
	}
	local, a, err := m.answer(ctx, question{call, block, state, header}, synccall.Query{}, "eth_call", call, block, state, header)
	if a == nil {
		return local, err
	}
	return hexutil.Bytes(a.ReturnData), reverted(a)
}

func (m *eth) EstimateGas(ctx context.Context, call, block, state, header param) (any, error) {
	if err := m.chain.Admit(ctx, ethrpc.CostRead); err != nil {
		return nil, err
	}
	local, a, err := m.answer(ctx, question{call, block, state, header}, synccall.Query{EstimateGas: true}, "eth_estimateGas", call, block, state, header)
	if a == nil {
		return local, err
	}
	return hexutil.Uint64(a.Gas), reverted(a)
}

// CallOn is a plain eth_call at the client of any chain. Forge scripts know one URL, and run the other chains' parts with it.
func (m *sharedseq) CallOn(ctx context.Context, chain hexutil.Uint64, call, block, state, header param) (json.RawMessage, error) {
	id := sequence.ChainID(chain)
	if m.Clients[id] == nil {
		return nil, ethrpc.Invalid("chain %s has no gateway here: expected one of %v", id, slices.Sorted(maps.Keys(m.Clients)))
	}
	return m.chainOf(id).Read(ctx, "eth_call", call, block, state, header)
}
