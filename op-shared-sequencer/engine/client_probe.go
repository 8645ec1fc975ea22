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
		To         *common.Address  `json:"to"`
		Data       hexutil.Bytes    `json:"data"`
		Gas        hexutil.Uint64   `json:"gas"`
		AccessList types.AccessList `json:"accessList,omitempty"`
		StopAt     common.Address   `json:"stopAt"`
		Tip        *hexutil.Big     `json:"tip,omitempty"`
		Trace      bool             `json:"trace"`

		Value    *hexutil.Big                 `json:"value,omitempty"`
		AuthList []types.SetCodeAuthorization `json:"authorizationList,omitempty"`
		User     bool                         `json:"user,omitempty"`
		Raw      hexutil.Bytes                `json:"raw,omitempty"`
		Effects  bool                         `json:"effects,omitempty"`
		Then     []wireCall                   `json:"then,omitempty"`

		Unlimited bool `json:"unlimited,omitempty"`
	}

	wireProbed struct {
		wireTx
		Stopped bool          `json:"stopped"`
		Input   hexutil.Bytes `json:"input"`
		Cost    *hexutil.Big  `json:"cost"`
		Effects Effects       `json:"effects"`
		Then    []wireProbed  `json:"then"` // nil from an engine that ignores the second group of wireCall's fields
	}
)

func newWireCall(c Call) wireCall {
	w := wireCall{
		From: c.From, To: c.Recipient(), Data: c.Data, Gas: hexutil.Uint64(c.Gas), StopAt: c.StopAt, Tip: (*hexutil.Big)(c.Tip),
		Value: (*hexutil.Big)(c.Value), AuthList: c.AuthList, User: c.User, Raw: c.Raw, Effects: c.Effects, Unlimited: c.Unlimited,
	}
	for _, entry := range c.AccessList {
		if entry.StorageKeys == nil { // op-geth refuses null
			entry.StorageKeys = []common.Hash{}
		}
		w.AccessList = append(w.AccessList, entry)
	}
	for _, next := range c.Then {
		w.Then = append(w.Then, newWireCall(next))
	}
	return w
}

// Probe implements Prober.
func (s *clientSession) Probe(ctx context.Context, call Call) (Probed, error) {
	const method = "engine_sessionProbe"
	args := newWireCall(call)
	args.Trace = IsTraced(ctx)
	var wire wireProbed
	err := s.read(ctx, &wire, method, args)
	extended := call.Value != nil || call.Create || call.User || len(call.AuthList)+len(call.Raw)+len(call.Then) > 0
	extensionsIgnored := err == nil && extended && wire.Then == nil
	if errorCode(err) == codeMethodNotFound || extensionsIgnored {
		return Probed{}, s.wrap(method, ErrCannotProbe)
	}
	if err != nil {
		return Probed{}, err
	}
	var out []Probed
	for _, w := range append([]wireProbed{wire}, wire.Then...) {
		results, err := toResults([]wireTx{w.wireTx}, [][]byte{nil})
		if err != nil {
			return Probed{}, s.wrap(method, err)
		}
		if results[0].Err == nil && !w.Stopped && w.Cost == nil {
			return Probed{}, s.wrap(method, errors.New("engine gave no cost"))
		}
		out = append(out, Probed{TxResult: results[0], Stopped: w.Stopped, Input: w.Input, Cost: w.Cost.ToInt(), Effects: w.Effects})
	}
	out[0].Then = append(out[0].Then, out[1:]...)
	return out[0], nil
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
