package transact

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"
)

// Revert is the error of a call that a contract refuses.
type Revert struct {
	What string // as in the call
	Data []byte
}

const gasAdvice = "it may need more gas than the node gives a call: use one with a higher rpc.gascap"

func (r *Revert) Error() string {
	if len(r.Data) == 0 { // as the deployment proxy does when its creation runs out of gas
		return fmt.Sprintf("cannot %s: it reverts without a reason, so %s", r.What, gasAdvice)
	}
	return fmt.Sprintf("cannot %s: it reverts with %#x", r.What, r.Data)
}

func callError(method string, call Call, err error) error {
	if data, ok := ethclient.RevertErrorData(err); ok {
		return &Revert{call.What, data}
	}
	switch text := err.Error(); {
	case text == vm.ErrExecutionReverted.Error(): // some clients leave out empty data
		return &Revert{What: call.What}
	case strings.Contains(text, "out of gas"), strings.Contains(text, "gas required exceeds"):
		return fmt.Errorf("%s, to %s: %w: %s", method, call.What, err, gasAdvice)
	}
	return fmt.Errorf("%s, to %s: %w", method, call.What, err)
}

// Simulate runs calls one after the other on the newest block, and returns how many it has checked: only the first if
// the node lacks eth_simulateV1, and not those that exceed its gas. Error: *Revert.
func Simulate(ctx context.Context, chain *ethclient.Client, from common.Address, calls []Call) (checked int, err error) {
	if err := checkBalance(ctx, chain, from, calls); err != nil || len(calls) == 0 {
		return 0, err
	}
	if _, err := chain.CallContract(ctx, calls[0].message(from), nil); err != nil {
		return 0, callError("eth_call", calls[0], err)
	}
	if len(calls) == 1 {
		return 1, nil
	}
	var block ethclient.SimulateBlock
	for _, call := range calls {
		block.Calls = append(block.Calls, call.message(from))
	}
	latest := rpc.BlockNumberOrHashWithNumber(rpc.LatestBlockNumber)
	blocks, err := chain.SimulateV1(ctx, ethclient.SimulateOptions{BlockStateCalls: []ethclient.SimulateBlock{block}}, &latest)
	if refusedMethod(err) {
		return 1, nil
	}
	if err != nil {
		return 1, fmt.Errorf("eth_simulateV1: %w", err)
	}
	if len(blocks) != 1 || len(blocks[0].Calls) != len(calls) {
		return 1, errors.New("eth_simulateV1: expected a result for each call")
	}
	for i, result := range blocks[0].Calls {
		if result.Status == types.ReceiptStatusSuccessful {
			continue
		}
		if result.Error != nil && result.Error.Data != "" { // clients differ in where they put it
			result.ReturnValue = common.FromHex(result.Error.Data)
		}
		if len(result.ReturnValue) == 0 { // all calls share one cap on gas, and our contracts give reasons
			return max(i, 1), nil
		}
		return i, &Revert{calls[i].What, result.ReturnValue}
	}
	return len(calls), nil
}

// refusedMethod is true for every answer that is an error: providers have no common code for a method that they lack.
func refusedMethod(err error) bool {
	_, refused := errors.AsType[rpc.Error](err)
	_, forbidden := errors.AsType[rpc.HTTPError](err)
	return refused || forbidden
}

func checkBalance(ctx context.Context, chain *ethclient.Client, from common.Address, calls []Call) error {
	value := new(big.Int)
	for _, call := range calls {
		if call.Value != nil {
			value.Add(value, call.Value)
		}
	}
	balance, err := chain.BalanceAt(ctx, from, nil)
	if err != nil {
		return fmt.Errorf("eth_getBalance: %w", err)
	}
	if balance.Cmp(value) < 0 {
		return fmt.Errorf("%s has too little ether: it has %s wei, and needs %s before gas", from, balance, value)
	}
	return nil
}
