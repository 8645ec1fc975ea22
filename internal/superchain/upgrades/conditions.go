package upgrades

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum/rpc"
)

// ErrConditions is the finding about an unpatched client that accepts conditional transactions. Its mempool lists them
// without their conditions.
var ErrConditions = errors.New("the client serves eth_sendRawTransactionConditional, and does not tell the conditions: expected it without " +
	"--rollup.enable-tx-conditional (op-reth) or --rollup.sequencertxconditionalenabled (op-geth), and these calls sent to op-node's /sequencer/<chain ID>")

// RefusesConditions returns nil if a client lacks the method, and ErrConditions if it has it. After any other error that
// is unknown. The call has no arguments, so it sends nothing.
func RefusesConditions(ctx context.Context, call func(ctx context.Context, result any, method string, args ...any) error) error {
	const unknownMethod, invalidParams = -32601, -32602
	err := call(ctx, nil, "eth_sendRawTransactionConditional")
	answer, answered := errors.AsType[rpc.Error](err)
	switch {
	case answered && answer.ErrorCode() == unknownMethod:
		return nil
	case answered && answer.ErrorCode() == invalidParams:
		return ErrConditions
	}
	return err
}
