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
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/internal/ethapi"
	"github.com/ethereum/go-ethereum/internal/ethapi/override"
	"github.com/ethereum/go-ethereum/internal/largeanswer"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/rpc"
)

// PoolOffered answers poolOffer.
type PoolOffered struct {
	miner.Tried
	Submitted bool           `json:"submitted,omitempty"`
	Refusal   *rpc.JsonError `json:"refusal,omitempty"` // what eth_sendRawTransaction would have answered
	// Pooled are the sender's transactions in the pool. It is null after a submission, or if they are too large to list.
	Pooled []hexutil.Bytes `json:"pooled"`
	// Forwards says that this node passes transactions on to a sequencer. It is false after a submission.
	Forwards bool `json:"forwards,omitempty"`
	// Logs are those of miner.Trial.Events.
	Logs []*types.Log `json:"logs,omitempty"`
}

// maxListed bounds the bytes of PoolOffered.Pooled.
const maxListed = 1 << 20

// PoolOffer tries a transaction. With submit, it passes one that stays clear of the watched address and events to the pool.
// After an error nothing was submitted. It trusts the sender that the caller names, and so must never be on a public port.
func (api *SessionAPI) PoolOffer(ctx context.Context, t miner.Trial, submit bool) (*PoolOffered, error) {
	run, err := api.eth.Miner().NewTrial(t)
	if err != nil {
		return nil, err
	}
	agreed, err := api.eth.Miner().AgreedState(t.BlockTime)
	if err != nil {
		return nil, err
	}
	tried, err := run.RunOn(ctx, agreed, agreed.Open)
	if err != nil {
		return nil, err
	}
	staysClear := tried.Clear() && len(run.Logs) == 0
	if !submit || t.Unsigned || !staysClear {
		return &PoolOffered{Tried: tried, Pooled: listPooled(run.Pooled), Forwards: api.eth.Forwards(), Logs: run.Logs}, nil
	}
	_, err = ethapi.SubmitTransaction(ctx, api.eth.APIBackend, run.Tx)
	return &PoolOffered{Tried: tried, Submitted: true, Refusal: asAnswered(err)}, nil
}

func listPooled(txs []*types.Transaction) []hexutil.Bytes {
	out, size := []hexutil.Bytes{}, 0
	for _, tx := range txs {
		raw, err := tx.MarshalBinary()
		size += len(raw)
		if err != nil || size > maxListed {
			return nil
		}
		out = append(out, raw)
	}
	return out
}

// CallWatched answers watchCall.
type CallWatched struct {
	Reaches bool           `json:"reaches,omitempty"`
	Result  hexutil.Bytes  `json:"result"`
	Failure *rpc.JsonError `json:"failure,omitempty"`
}

// WatchCall is eth_call, and also says whether that very run has called an address.
func (api *SessionAPI) WatchCall(ctx context.Context, watch common.Address, args ethapi.TransactionArgs, block *rpc.BlockNumberOrHash, accounts *override.StateOverride, header *override.BlockOverrides) *CallWatched {
	if isRequest := rpc.PeerInfoFromContext(ctx).Transport != ""; isRequest { // whose context ends once the answer is written
		context.AfterFunc(ctx, largeanswer.Track(ctx))
	}
	out := new(CallWatched)
	backend := tracedBackend{api.eth.APIBackend, miner.WatchCalls(watch, &out.Reaches)}
	result, err := ethapi.NewBlockChainAPI(backend).Call(ctx, args, block, accounts, header)
	out.Result, out.Failure = result, asAnswered(err)
	return out
}

// tracedBackend gives its EVMs a tracer.
type tracedBackend struct {
	ethapi.Backend
	tracer *tracing.Hooks
}

func (b tracedBackend) GetEVM(ctx context.Context, db *state.StateDB, header *types.Header, config *vm.Config, block *vm.BlockContext) *vm.EVM {
	evm := b.Backend.GetEVM(ctx, db, header, config, block)
	evm.Config.Tracer = b.tracer
	return evm
}

// asAnswered encodes an error as the RPC server does.
func asAnswered(err error) *rpc.JsonError {
	if err == nil {
		return nil
	}
	out := &rpc.JsonError{Code: -32000, Message: err.Error()}
	if coded, ok := err.(rpc.Error); ok {
		out.Code = coded.ErrorCode()
	}
	if detailed, ok := err.(rpc.DataError); ok {
		out.Data = detailed.ErrorData()
	}
	return out
}
