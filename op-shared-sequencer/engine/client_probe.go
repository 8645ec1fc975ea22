package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
)

// The shapes of engine_sessionProbe (eth/catalyst/session_probe.go in the patch queue).
type (
	wireCall struct {
		From       common.Address   `json:"from"`
		To         common.Address   `json:"to"`
		Data       hexutil.Bytes    `json:"data"`
		Gas        hexutil.Uint64   `json:"gas"`
		AccessList types.AccessList `json:"accessList,omitempty"`
		StopAt     common.Address   `json:"stopAt"`
		Tip        *hexutil.Big     `json:"tip,omitempty"`
		Trace      bool             `json:"trace"`
	}

	wireProbed struct {
		wireTx
		Stopped bool          `json:"stopped"`
		Input   hexutil.Bytes `json:"input"`
		Cost    *hexutil.Big  `json:"cost"`
	}
)

// Probe implements Prober.
func (s *clientSession) Probe(ctx context.Context, call Call) (Probed, error) {
	const method = "engine_sessionProbe"
	args := wireCall{From: call.From, To: call.To, Data: call.Data, Gas: hexutil.Uint64(call.Gas), StopAt: call.StopAt, Tip: (*hexutil.Big)(call.Tip), Trace: IsTraced(ctx)}
	for _, entry := range call.AccessList {
		if entry.StorageKeys == nil { // op-geth refuses null
			entry.StorageKeys = []common.Hash{}
		}
		args.AccessList = append(args.AccessList, entry)
	}
	var wire wireProbed
	err := s.read(ctx, &wire, method, args)
	if errorCode(err) == codeMethodNotFound {
		return Probed{}, s.wrap(method, ErrCannotProbe)
	}
	if err != nil {
		return Probed{}, err
	}
	results, err := toResults([]wireTx{wire.wireTx}, [][]byte{nil})
	if err != nil {
		return Probed{}, s.wrap(method, err)
	}
	if results[0].Err == nil && !wire.Stopped && wire.Cost == nil {
		return Probed{}, s.wrap(method, errors.New("engine gave no cost"))
	}
	return Probed{TxResult: results[0], Stopped: wire.Stopped, Input: wire.Input, Cost: wire.Cost.ToInt()}, nil
}

// maxStorageBatch is well below the number of calls that clients take in a batch.
const maxStorageBatch = 100

// Storage implements StorageReader.
func (c *Client) Storage(ctx context.Context, account common.Address, keys []common.Hash) ([]common.Hash, error) {
	head, err := c.Head(ctx) // the calls of a batch may see different heads
	if err != nil {
		return nil, err
	}
	values := make([]common.Hash, len(keys))
	calls := make([]rpc.BatchElem, len(keys))
	for i, key := range keys {
		calls[i] = rpc.BatchElem{Method: "eth_getStorageAt", Args: []any{account, key, head.Hash}, Result: &values[i]}
	}
	for part := range slices.Chunk(calls, maxStorageBatch) {
		err := c.rpc.BatchCallContext(ctx, part)
		for i := 0; err == nil && i < len(part); i++ {
			err = part[i].Error
		}
		if err != nil {
			return nil, c.wrap(fmt.Sprintf("read storage of %s", account), err)
		}
	}
	return values, nil
}
