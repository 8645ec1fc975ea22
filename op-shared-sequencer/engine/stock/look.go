package stock

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Look asks the client what it knows of transactions.
func (e *Engine) Look(ctx context.Context, txs []engine.Sent) (*engine.Looked, error) {
	out := &engine.Looked{Transactions: make([]engine.Seen, len(txs))}
	nonces, balances := make([]hexutil.Uint64, len(txs)), make([]*hexutil.Big, len(txs))
	found := make([]*struct {
		BlockHash *common.Hash `json:"blockHash"`
	}, len(txs))
	var calls []rpc.BatchElem
	for i, tx := range txs {
		calls = append(calls,
			rpc.BatchElem{Method: "eth_getTransactionCount", Args: []any{tx.Sender, "latest"}, Result: &nonces[i]},
			rpc.BatchElem{Method: "eth_getBalance", Args: []any{tx.Sender, "latest"}, Result: &balances[i]},
			rpc.BatchElem{Method: "eth_getTransactionByHash", Args: []any{tx.Hash}, Result: &found[i]})
	}
	// Each bundle is looked at, so the head comes in the same round trip, and without its transactions.
	var head *struct{ Timestamp hexutil.Uint64 }
	for part := range slices.Chunk(append(calls, rpc.BatchElem{Method: "eth_getHeaderByNumber", Args: []any{"latest"}, Result: &head}), maxBatch) {
		if err := e.public.BatchCallContext(ctx, part); err != nil {
			return nil, e.Wrap("look", fmt.Errorf("%w: %w", engine.ErrUnavailable, err))
		}
		for _, c := range part {
			// That a transaction cannot be looked up now says as much as that it is not known.
			if c.Error != nil && (c.Method == "eth_getTransactionCount" || c.Method == "eth_getBalance") {
				return nil, e.Wrap("look", c.Error)
			}
		}
	}
	for i := range txs {
		out.Transactions[i] = engine.Seen{Nonce: uint64(nonces[i]), Balance: (*big.Int)(balances[i]), Pooled: found[i] != nil && found[i].BlockHash == nil}
	}
	if head != nil {
		out.Time = uint64(head.Timestamp)
		return out, nil
	}
	block, err := e.Head(ctx) // the method is in no specification
	if err != nil {
		return nil, err
	}
	out.Time = block.Time
	return out, nil
}
