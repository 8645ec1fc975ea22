// Package calltree leads from a transaction's hash to its calls over all chains. It finds them in the blocks, so it needs
// no index, and knows a transaction for as long as their clients do.
package calltree

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Errors that callers tell apart. The text of every error of a Reader may be shown to anybody.
var (
	ErrUnknown   = errors.New("no block of any chain has this transaction")
	ErrUnsettled = errors.New("try again in a moment")
	ErrBusy      = errors.New("too many transactions are being traced" + tryAgain)
)

// Blocks is the part of an engine.Engine that reads history.
type Blocks interface {
	Find(ctx context.Context, hashes []common.Hash) ([]engine.Found, error)
	Block(ctx context.Context, number uint64) (engine.BlockInfo, error)
	Payload(ctx context.Context, hash common.Hash) (*eth.ExecutionPayloadEnvelope, error)
	Receipts(ctx context.Context, hash common.Hash) (types.Receipts, error)
}

// Chain is what a Reader has of one chain.
type Chain struct {
	Blocks
	// Public is the client's RPC that may serve debug_traceTransaction. Optional. Sessions could trace too, but one on an
	// old block would displace the state that is cached of an unpatched client.
	Public interface {
		CallContext(ctx context.Context, result any, method string, args ...any) error
	}
}

// Anybody may ask, and the same clients build the blocks.
const (
	maxRunning = 2
	maxWaiting = 16
	maxTime    = 6 * time.Second
	traceTime  = 2 * time.Second // of one transaction, and of the wait for the allowance
	sealPoll   = 250 * time.Millisecond
)

// Reader reads executions. All its users share its limits.
type Reader struct {
	// ExtraTime is added to its limits of time. Set it before the first call.
	ExtraTime time.Duration

	chains    map[uint64]Chain
	ledger    Ledger
	queue     *credit.Queue
	allowance *credit.Shared
	now       func() time.Time
	log       log.Logger
}

// NewReader makes a reader of chains, by their IDs.
func NewReader(chains map[uint64]Chain, slots Ledger, now func() time.Time, l log.Logger) *Reader {
	return &Reader{chains: chains, ledger: slots, queue: credit.NewQueue(maxRunning, maxWaiting), allowance: credit.NewShared(now), now: now, log: l}
}

// Execution returns the one that a transaction belongs to. It waits for blocks to be sealed, as receipts come earlier.
func (r *Reader) Execution(ctx context.Context, hash common.Hash) (*client.Execution, error) {
	ctx, cancel := context.WithTimeout(ctx, maxTime+r.ExtraTime)
	defer cancel()
	for {
		out, err := r.read(ctx, hash)
		if !errors.Is(err, ErrUnsettled) {
			return out, err
		}
		if !overload.Sleep(ctx, sealPoll) {
			return nil, err
		}
	}
}

func (r *Reader) read(ctx context.Context, hash common.Hash) (*client.Execution, error) {
	if r.queue.Enter(ctx, 0) != nil {
		return nil, ErrBusy
	}
	defer r.queue.Leave()
	parts, err := r.find(ctx, hash)
	if err != nil {
		return nil, err
	}
	out := &client.Execution{Slot: hexutil.Uint64(parts[0].block.Time)}
	for _, p := range parts {
		out.Transactions = append(out.Transactions, client.ExecutionTx{
			ChainID: hexutil.Uint64(p.chain), Hash: p.tx.Hash(), BlockNumber: hexutil.Uint64(p.block.Number), Role: cmp.Or(p.Method, "user"),
			Success: p.receipt.Status == types.ReceiptStatusSuccessful, GasUsed: hexutil.Uint64(p.receipt.GasUsed),
		})
	}
	plan := parts[0].Plan
	if plan != nil {
		if out.Hops, err = hops(plan); err != nil {
			return nil, err
		}
	}
	if len(parts) >= 3 && parts[2].Method == "close" { // a bracket's own carriers make no calls
		parts = append([]part{parts[1]}, parts[3:]...)
	}
	traces, err := r.traces(ctx, parts)
	out.Budget = budgetOf(plan, &parts[0], traces)
	if err == nil {
		out.Calls, err = merged(plan, &parts[0], traces)
	}
	if err != nil {
		out.Calls, out.Untraced = signed(&parts[0]), err.Error()
	}
	left := room{maxFrames, maxBytes}
	for _, frames := range [][]client.Frame{out.Hops, out.Calls} {
		for i := range frames {
			left.fit(&frames[i])
			ExplainReverts(&frames[i])
		}
	}
	if len(out.Transactions) == 1 && parts[0].Method == "" {
		out.Abort = r.explainAlone(&parts[0], &out.Calls[0])
	}
	return out, nil
}
