// Package unbounded keeps strangers from taking the memory of a client that builds an answer of any size. A limit on what we read
// would come too late, so such a client must not get the request as it is.
//
// Our op-geth bounds all answers itself, and op-reth those of searches for logs.
package unbounded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/listen"
)

// Ask sends a request to a client.
type Ask func(ctx context.Context, result any, method string, args ...any) error

// Simulations says whether the caller of ctx needs CheckSimulation. The client is asked each time, as a restart can make it
// another program. The operator's own indexers need no check.
func Simulations(ctx context.Context, ask Ask) (bool, error) {
	if listen.IsTrusted(gethrpc.PeerInfoFromContext(ctx).RemoteAddr) {
		return false, nil
	}
	err := ask(ctx, new(json.RawMessage), "eth_maxLogsSize") // only our op-geth has it
	if refusedByClient(err) {
		return true, nil
	}
	return false, err
}

// Logs says likewise whether searches need SearchInParts, and whether filters gather their changes without a limit.
func Logs(ctx context.Context, ask Ask) (bool, error) {
	if unpatched, err := Simulations(ctx, ask); !unpatched {
		return false, err
	}
	var version string
	if err := ask(ctx, &version, "web3_clientVersion"); err != nil && !refusedByClient(err) {
		return false, err
	}
	program, _, _ := strings.Cut(version, "/")
	return !strings.HasSuffix(program, "reth"), nil
}

// refusedByClient tells a client's error from ours, which say that it has not answered.
func refusedByClient(err error) bool {
	_, refused := errors.AsType[*gethrpc.JsonError](err)
	return refused
}

func invalid(format string, args ...any) error {
	return &client.Error{Code: client.CodeInvalidParams, Message: fmt.Sprintf(format, args...)}
}
