package wallet

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// The methods of this file answer from the state after the bundle so far, or with an error: never from the state before it.

// eth_simulateV1 returns only the results of calls. These contracts read the state for the word in their input.
const (
	readBalance = "0x5f35315f5260205ff3"     // return balance(word)
	readStorage = "0x5f35545f5260205ff3"     // return sload(word)
	readCode    = "0x5f353b805f5f5f353c5ff3" // return extcodecopy(word)
)

// reader is where they are put if the address does not matter.
var reader = common.HexToAddress("0xba1a0ce")

// answer has afterBundle answer from the bundle's calls on this chain. If there are none, or the request is about a certain
// block, the public RPC answers the method.
func (s *server) answer(ctx context.Context, number param, afterBundle func(calls []any) (any, error), method string, args ...any) (any, error) {
	if number != nil && !ethrpc.Names(number, gethrpc.LatestBlockNumber, gethrpc.PendingBlockNumber) {
		return s.here(ctx).Read(ctx, method, args...)
	}
	items, err := s.waiting(ctx)
	if err != nil {
		return nil, err
	}
	calls, err := s.callsOn(ctx, at(ctx).chain, items)
	if err != nil {
		return nil, err
	}
	if len(calls) == 0 {
		return s.here(ctx).Read(ctx, method, args...)
	}
	return afterBundle(calls)
}

// query makes one call after the bundle's. If that one fails, the result's Error is also returned.
func (s *server) query(ctx context.Context, calls []any, last any, state, header param) (result, error) {
	ran, err := s.simulate(ctx, at(ctx).chain, calls, block{[]any{last}, state, header})
	if err != nil {
		return result{}, err
	}
	r := ran.Calls[len(ran.Calls)-1]
	if r.Error != nil {
		return r, r.Error
	}
	return r, nil
}

// inspect runs code as that of an account, after the bundle.
func (s *server) inspect(ctx context.Context, calls []any, account common.Address, code string, word []byte) (hexutil.Bytes, error) {
	state := json.RawMessage(fmt.Sprintf(`{"%#x":{"code":%q}}`, account, code))
	r, err := s.query(ctx, calls, map[string]any{"to": account, "input": common.BytesToHash(word)}, &state, nil)
	return r.ReturnData, err
}

func (m *ethMethods) GetBalance(ctx context.Context, account common.Address, number param) (any, error) {
	return m.answer(ctx, number, func(calls []any) (any, error) {
		balance, err := m.inspect(ctx, calls, reader, readBalance, account[:])
		return (*hexutil.Big)(new(big.Int).SetBytes(balance)), err
	}, "eth_getBalance", account, number)
}

func (m *ethMethods) GetCode(ctx context.Context, account common.Address, number param) (any, error) {
	return m.answer(ctx, number, func(calls []any) (any, error) {
		return m.inspect(ctx, calls, reader, readCode, account[:])
	}, "eth_getCode", account, number)
}

func (m *ethMethods) GetStorageAt(ctx context.Context, account common.Address, slot string, number param) (any, error) {
	return m.answer(ctx, number, func(calls []any) (any, error) {
		var key common.Hash
		if key.UnmarshalText(fmt.Appendf(nil, "0x%064s", strings.TrimPrefix(strings.ToLower(slot), "0x"))) != nil {
			return nil, &rpc.Error{Code: rpc.CodeInvalidParams, Message: fmt.Sprintf("storage slot %.80q: expected at most 64 hex digits", slot)}
		}
		return m.inspect(ctx, calls, account, readStorage, key[:])
	}, "eth_getStorageAt", account, slot, number)
}

func (m *ethMethods) Call(ctx context.Context, args map[string]json.RawMessage, number, state, header param) (any, error) {
	return m.answer(ctx, number, func(calls []any) (any, error) {
		r, err := m.query(ctx, calls, ethrpc.Free(args), state, header)
		return r.ReturnData, err
	}, "eth_call", args, number, state, header)
}

// EstimateGas returns a limit with which the transaction has run.
func (m *ethMethods) EstimateGas(ctx context.Context, args map[string]json.RawMessage, number, state, header param) (any, error) {
	return m.answer(ctx, number, func(calls []any) (any, error) {
		tx := ethrpc.Free(args)
		r, err := m.query(ctx, calls, tx, state, header)
		if err != nil {
			return nil, err
		}
		// Half as much again covers refunds, and the 64th that each call keeps back. A contract that checks how much gas is
		// left, such as ERC-4337's EntryPoint, can need far more.
		for gas := max(uint64(r.GasUsed+r.GasUsed/2), 1); ; gas *= 4 {
			tx["gas"] = hexutil.Uint64(min(gas, params.MaxTxGas))
			if r, err := m.query(ctx, calls, tx, state, header); r.Error == nil || gas >= params.MaxTxGas {
				return tx["gas"], err
			}
		}
	}, "eth_estimateGas", args, number, state, header)
}
