package gateway

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
)

// The router calls synccall.Want before it reverts for want of a plan. The client can show that with standard methods, also if a
// contract catches the revert.

// trialTime is op-geth's limit for eth_call. It has none for access lists.
const trialTime = 5 * time.Second

// overrides are those of eth_call.
type overrides map[common.Address]map[string]any

// trial is what a call did at the client.
type trial struct{ remote, succeeded bool }

// try runs a call at the client, and looks for synccall.Want in its access list.
func (s *server) try(ctx context.Context, call ethrpc.Call, block any, state overrides) (trial, error) {
	ctx, cancel := context.WithTimeout(ctx, trialTime)
	defer cancel()
	call.GasPrice = nil
	// The list itself costs gas. Some versions of op-reth refuse more than a transaction may have, even as their own default.
	const most = hexutil.Uint64(params.MaxTxGas)
	call.Gas = min(2*min(cmp.Or(call.Gas, most), most)+100_000, most)
	funded := overrides{}
	maps.Copy(funded, state)
	funded[call.From] = map[string]any{}
	maps.Copy(funded[call.From], state[call.From])
	funded[call.From]["balance"] = "0x1" + strings.Repeat("0", 40) // op-geth charges fees here
	var out struct {
		AccessList []struct{ Address common.Address }
		Error      string
	}
	if err := s.chain.Ask(ctx, &out, "eth_createAccessList", call, block, funded); err != nil {
		return trial{}, err
	}
	return trial{slices.Contains(out.AccessList, struct{ Address common.Address }{synccall.Want}), out.Error == ""}, nil
}

// allLocal says that a sender's transactions, run in order, are known to call no other chain. Access lists are of single calls.
// So it runs them twice, once with code at synccall.Want that burns its gas: any that gets there uses more.
func (s *server) allLocal(ctx context.Context, from common.Address, txs []*types.Transaction, block hexutil.Uint64) bool {
	calls := make([]ethrpc.Call, len(txs))
	for i, tx := range txs {
		calls[i] = ethrpc.NewCall(from, tx)
		calls[i].GasPrice = nil
	}
	var runs [2][]struct {
		Calls []struct{ GasUsed hexutil.Uint64 }
	}
	for i, code := range []string{"0x00", "0xfe"} {
		blocks := []any{map[string]any{"calls": calls, "stateOverrides": overrides{synccall.Want: {"code": code}}}}
		err := s.chain.Ask(ctx, &runs[i], "eth_simulateV1", map[string]any{"blockStateCalls": blocks}, block)
		if err != nil || len(runs[i]) != 1 || len(runs[i][0].Calls) != len(txs) {
			return false
		}
	}
	return slices.Equal(runs[0][0].Calls, runs[1][0].Calls)
}
