package gateway

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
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

// maxGas is that of a trial. Some versions of op-reth refuse more than a transaction may have, even as their own default.
const maxGas = hexutil.Uint64(params.MaxTxGas)

// try runs a call in a block at the client, and looks for synccall.Want in its access list. op-geth repeats a call until that list
// settles, which code can prevent. So a slow one is rehearsed instead.
func (s *server) try(ctx context.Context, call ethrpc.Call, block any, state overrides) (trial, error) {
	charges := s.charges.Load()
	t, err := s.list(ctx, call, block, state, charges)
	if !charges && relays.LacksFunds(err) {
		if call.Value == nil || call.Value.ToInt().Sign() == 0 {
			s.charges.Store(true)
		}
		t, err = s.list(ctx, call, block, state, true)
	}
	switch {
	case err == nil:
		return t, nil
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

// listPrice is above any base fee.
var listPrice = big.NewInt(params.Ether)

// list asks for an access list. A client that charges for it gets just those fees on top of the sender's balance, which code can read.
func (s *server) list(ctx context.Context, call ethrpc.Call, block any, state overrides, charges bool) (trial, error) {
	call.Gas, call.GasPrice = min(2*min(cmp.Or(call.Gas, maxGas), maxGas)+100_000, maxGas), nil // the list itself costs gas
	if charges {
		var balance hexutil.Big
		if given, ok := state[call.From]["balance"].(string); !ok || balance.UnmarshalText([]byte(given)) != nil {
			if err := s.chain.Ask(ctx, &balance, "eth_getBalance", call.From, block); err != nil {
				return trial{}, err
			}
		}
		wei := fees.For(uint64(call.Gas), listPrice)
		if call.GasPrice = (*hexutil.Big)(listPrice); wei.Add(wei, balance.ToInt()).BitLen() <= 256 {
			state = state.with(call.From, "balance", hexutil.EncodeBig(wei))
		}
	}
	var out struct {
		AccessList types.AccessList
		Error      string
	}
	brief, cancel := context.WithTimeout(ctx, cmp.Or(s.ListTime, listTime))
	defer cancel()
	err := s.chain.RPC.CallContext(brief, &out, "eth_createAccessList", call, block, state)
	return trial{synccall.Insists(out.AccessList), out.Error == ""}, err
}

// tryNext runs a call as a transaction of the block after a head. An access list would have the head's own time.
func (s *server) tryNext(ctx context.Context, call ethrpc.Call, head hexutil.Uint64, state overrides) (trial, error) {
	if t, err := s.rehearse(ctx, []ethrpc.Call{call}, head, state); err == nil && (t.remote || t.succeeded) {
		return t, nil
	}
	return s.try(ctx, call, head, state) // a failure may have used all its gas both times
}

// rehearse runs calls in order after a block, twice: once with code at synccall.Want that burns its gas, so that any which gets there
// uses more.
func (s *server) rehearse(ctx context.Context, calls []ethrpc.Call, block any, state overrides) (trial, error) {
	for i := range calls {
		calls[i].Gas, calls[i].GasPrice = min(cmp.Or(calls[i].Gas, maxGas), maxGas), nil
	}
	next := map[string]any{"calls": calls}
	if head, ok := block.(hexutil.Uint64); ok {
		if t, ok := s.rehearseHere(ctx, calls, head, state); ok {
			return t, nil
		}
		next["blockOverrides"] = map[string]any{"time": hexutil.Uint64(s.Rollups[s.chain.ID].TimestampForBlock(uint64(head) + 1))}
	}
	var runs [2][]struct {
		Calls []struct{ GasUsed, Status hexutil.Uint64 }
	}
	for i, code := range []string{"0x00", "0xfe"} {
		next["stateOverrides"] = state.with(synccall.Want, "code", code)
		err := s.chain.Ask(ctx, &runs[i], "eth_simulateV1", map[string]any{"blockStateCalls": []any{next}}, block)
		if err != nil || len(runs[i]) != 1 || len(runs[i][0].Calls) != len(calls) {
			return trial{}, &client.Error{Code: client.CodeBusy, Message: "busy: the client has not told whether the call reaches another chain; try again"}
		}
	}
	ran := runs[0][0].Calls
	return trial{!slices.Equal(ran, runs[1][0].Calls), ran[len(ran)-1].Status == 1}, nil
}

// maxGasHere keeps the turns at this node's own engine short.
const maxGasHere = 2_000_000

// rehearseHere runs small calls once, at this node's engine. It is false if the client has to.
func (s *server) rehearseHere(ctx context.Context, calls []ethrpc.Call, head hexutil.Uint64, state overrides) (trial, bool) {
	var all []engine.Call
	var gas uint64
	for i := range calls {
		call := s.query(&calls[i], synccall.Query{}).Call
		call.User = true
		all, gas = append(all, call), gas+call.Gas
	}
	if s.Rehearse == nil || len(state) > 0 || gas > maxGasHere {
		return trial{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	last, err := s.Rehearse(ctx, s.chain.ID, uint64(head), all)
	return trial{last.Stopped, last.Succeeded()}, err == nil
}

// head returns the client's newest block, and an account's next nonce there.
func (s *server) head(ctx context.Context, account common.Address) (number hexutil.Uint64, next uint64, err error) {
	if err = s.chain.Ask(ctx, &number, "eth_blockNumber"); err == nil {
		next, err = s.chain.Nonce(ctx, account, number)
	}
	return number, next, err
}
