package client

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// Execution is what a transaction or an intent has done on all chains.
type Execution struct {
	Slot hexutil.Uint64 `json:"slot"`
	// Transactions has the home chain's first.
	Transactions []ExecutionTx `json:"transactions"`
	// Calls has the user's transaction, or the calls of an intent.
	Calls []Frame `json:"calls"`
	// Untraced says why Calls have no results, gas or inner calls. It is empty if they have.
	Untraced string `json:"untraced,omitempty"`
	// Hops are only the calls between chains, with their results. They need no state, as the carriers have them.
	// Their From is the caller itself, not its proxy, and they have no gas.
	Hops []Frame `json:"hops,omitempty"`
	// Abort is set if the transaction ran without its remote calls.
	Abort *Abort `json:"abort,omitempty"`
	// Budget is set for an intent, and for a transaction that has made remote calls. After an abort only the network for tests knows it.
	Budget *Budget `json:"budget,omitempty"`
}

// Abort is why a transaction's remote calls were not made. It is the leader's word, which nobody verifies.
type Abort struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	Reason  string         `json:"reason"`
	Data    hexutil.Bytes  `json:"data,omitempty"` // of a revert
}

// ExecutionTx is a transaction of an Execution.
type ExecutionTx struct {
	ChainID     hexutil.Uint64 `json:"chainId"`
	Hash        common.Hash    `json:"hash"`
	BlockNumber hexutil.Uint64 `json:"blockNumber"`
	Role        string         `json:"role"` // user, or a carrier's function: open, close, start or join
	Success     bool           `json:"success"`
	GasUsed     hexutil.Uint64 `json:"gasUsed"`
}

// TraceTransaction returns the execution that a transaction in a block of any chain belongs to.
func (c *Client) TraceTransaction(ctx context.Context, hash common.Hash) (*Execution, error) {
	return Call[Execution](ctx, c, "traceTransaction", hash)
}
