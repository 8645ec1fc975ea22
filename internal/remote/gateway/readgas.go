package gateway

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

// reportsGas is init code that returns the gas that it has: GAS, PUSH1 0, MSTORE, PUSH1 32, PUSH1 0, RETURN.
const reportsGas = "0x5a60005260206000f3"

var errReadGas = ethrpc.Invalid("the call reaches another chain, and may need more than the gas limit of such calls, which is %d: split it, or give it at most that gas", synccall.MaxReadGas)

// checkReadGas refuses the answer to a read that the client would have given more gas, if that might have changed it.
func (s *server) checkReadGas(ctx context.Context, q *synccall.Query, a *synccall.Answer) error {
	lowered := q.Call.Gas == 0 || q.Call.Gas > synccall.MaxReadGas
	if !q.Reads() || !lowered || !a.Strained {
		return nil
	}
	var gas hexutil.Bytes
	err := s.chain.Ask(ctx, &gas, "eth_call", map[string]string{"data": reportsGas}, latestTag)
	switch {
	case transient(err):
		return err
	case err != nil, new(big.Int).SetBytes(gas).Cmp(big.NewInt(synccall.MaxReadGas)) > 0:
		return errReadGas
	}
	return nil
}
