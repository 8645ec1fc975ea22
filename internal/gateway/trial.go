package gateway

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
)

// The router calls synccall.Want before it reverts for want of a plan. The client can show that with standard methods, also if a
// contract catches the revert.

// listTime is the default of Config.ListTime: about what one eth_call can take anyway.
const listTime = 250 * time.Millisecond

// errNoList says that the client has refused to try a call.
var errNoList = errors.New("no access list")

// overrides are those of eth_call.
type overrides map[common.Address]map[string]any

func (o overrides) with(account common.Address, field, value string) overrides {
	out := overrides{}
	maps.Copy(out, o)
	out[account] = map[string]any{}
	maps.Copy(out[account], o[account])
	out[account][field] = value
	return out
}

// trial is what calls did at the client.
type trial struct{ remote, succeeded bool }

// try runs a call at the client, and looks for synccall.Want in its access list. op-geth repeats a call until that list
// settles, which code can prevent. So a slow one is rehearsed instead.
func (s *server) try(ctx context.Context, call ethrpc.Call, block any, state overrides) (trial, error) {
	if wants(call.AccessList) {
		return trial{remote: true}, nil
	}
	call.GasPrice = nil
	// The list itself costs gas. Some versions of op-reth refuse more than a transaction may have, even as their own default.
	const most = hexutil.Uint64(params.MaxTxGas)
	call.Gas = min(2*min(cmp.Or(call.Gas, most), most)+100_000, most)
	state = state.with(call.From, "balance", "0x1"+strings.Repeat("0", 40)) // op-geth charges fees here
	var out struct {
		AccessList types.AccessList
		Error      string
	}
	brief, cancel := context.WithTimeout(ctx, cmp.Or(s.ListTime, listTime))
	defer cancel()
	switch err := s.chain.RPC.CallContext(brief, &out, "eth_createAccessList", call, block, state); {
	case err == nil:
		return trial{wants(out.AccessList), out.Error == ""}, nil
	case !errors.Is(err, context.DeadlineExceeded):
		return trial{}, errNoList
	}
	if err := s.chain.Admit(ctx, ethrpc.CostSimulate); err != nil {
		return trial{}, err
	}
	if tag, _ := block.(param); ethrpc.Names(tag, gethrpc.PendingBlockNumber) { // it cannot be built on
		block = "latest"
	}
	return s.rehearse(ctx, []ethrpc.Call{call}, block, state)
}

func wants(list types.AccessList) bool {
	return slices.ContainsFunc(list, func(entry types.AccessTuple) bool { return entry.Address == synccall.Want })
}

// rehearse runs calls in order, twice: once with code at synccall.Want that burns its gas, so that any which gets there uses more.
func (s *server) rehearse(ctx context.Context, calls []ethrpc.Call, block any, state overrides) (trial, error) {
	var runs [2][]struct {
		Calls []struct{ GasUsed, Status hexutil.Uint64 }
	}
	for i, code := range []string{"0x00", "0xfe"} {
		blocks := []any{map[string]any{"calls": calls, "stateOverrides": state.with(synccall.Want, "code", code)}}
		err := s.chain.Ask(ctx, &runs[i], "eth_simulateV1", map[string]any{"blockStateCalls": blocks}, block)
		if err != nil || len(runs[i]) != 1 || len(runs[i][0].Calls) != len(calls) {
			return trial{}, &client.Error{Code: client.CodeBusy, Message: "busy: the client has not told whether the call reaches another chain; try again"}
		}
	}
	ran := runs[0][0].Calls
	return trial{!slices.Equal(ran, runs[1][0].Calls), ran[len(ran)-1].Status == 1}, nil
}
