package ration

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/listen"
)

const codeMethodNotFound = -32601

// ErrUnboundedTrace has the code of a missing method, after which tools go on without traces.
var ErrUnboundedTrace error = &client.Error{
	Code: codeMethodNotFound,
	Message: "this node gives traces only to its operator's indexers: its client lacks the debug API, or cannot bound a trace's memory. " +
		"The operator names their addresses in --shared-sequencer.rpc.trusted",
}

// CheckTrace says whether a client may run a tracer for the caller of ctx. A small trace can take gigabytes of a client that does not
// bound them, and only our op-geth does. The client is asked each time, as a restart can make it another program.
//
// The loopback counts as a stranger unless it is named, since a local proxy passes strangers on.
func CheckTrace(ctx context.Context, ask func(ctx context.Context, result any, method string, args ...any) error) error {
	if listen.IsTrusted(gethrpc.PeerInfoFromContext(ctx).RemoteAddr) {
		return nil
	}
	err := ask(ctx, new(hexutil.Uint64), "debug_traceMemory")
	if answer, ok := errors.AsType[gethrpc.Error](err); ok && answer.ErrorCode() == codeMethodNotFound {
		return ErrUnboundedTrace
	}
	return err
}
