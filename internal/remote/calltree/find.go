package calltree

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// part is a transaction in a sealed block.
type part struct {
	synccall.Carried // zero unless a router has accepted it
	chain            uint64
	block            engine.BlockInfo
	tx               *types.Transaction
	receipt          *types.Receipt
}

// find returns the parts of the execution that a transaction belongs to, the home chain's first.
func (r *Reader) find(ctx context.Context, hash common.Hash) ([]part, error) {
	chain, number, err := r.locate(ctx, hash)
	if err != nil {
		return nil, err
	}
	runs, err := r.runs(ctx, chain, number)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(runs, func(run []part) bool {
		return slices.ContainsFunc(run, func(p part) bool { return p.tx.Hash() == hash })
	})
	if i < 0 {
		return nil, fmt.Errorf("%w: block %d of chain %d no longer has the transaction", ErrUnsettled, number, chain)
	}
	own := runs[i]
	plan := own[0].Plan
	if plan == nil {
		return own, nil
	}
	var parts []part
	for _, at := range plan.Places {
		run := own
		if at.Chain != chain {
			if run, err = r.runAt(ctx, plan, at); err != nil {
				return nil, err
			}
		}
		parts = append(parts, run...)
	}
	return parts, nil
}

// locate asks all chains at once, so that one that hangs hides only its own transactions.
func (r *Reader) locate(ctx context.Context, hash common.Hash) (chain, number uint64, _ error) {
	type answer struct {
		chain uint64
		found []engine.Found
		err   error
	}
	answers := make(chan answer, len(r.chains))
	for id, c := range r.chains {
		go func() {
			found, err := c.Find(ctx, []common.Hash{hash})
			answers <- answer{id, found, err}
		}()
	}
	err := ErrUnknown
	for range r.chains {
		if a := <-answers; a.err != nil {
			err = r.unreadable(a.chain, a.err)
		} else if a.found[0].Block != 0 {
			return a.chain, a.found[0].Block, nil
		}
	}
	return 0, 0, err
}

// runAt finds another chain's part. It compares whole plans, because anybody can use a plan's ID.
func (r *Reader) runAt(ctx context.Context, plan *synccall.Plan, at synccall.Place) ([]part, error) {
	runs, err := r.runs(ctx, at.Chain, at.Number)
	if err != nil {
		return nil, err
	}
	encoded := plan.Encode()
	for _, run := range runs {
		if p := run[0].Plan; p != nil && p.Router == plan.Router && bytes.Equal(p.Encode(), encoded) {
			return run, nil
		}
	}
	return nil, fmt.Errorf("%w: block %d of chain %d lacks its carrier, as during a reorg", ErrUnsettled, at.Number, at.Chain)
}

// runs divides a block into brackets and single transactions.
func (r *Reader) runs(ctx context.Context, chain, number uint64) (runs [][]part, _ error) {
	c, ok := r.chains[chain]
	if !ok {
		return nil, fmt.Errorf("it has a part on chain %d, which this node does not run", chain)
	}
	rest, err := readBlock(ctx, c, chain, number)
	switch {
	case errors.Is(err, engine.ErrPruned):
		return nil, fmt.Errorf("the client of chain %d has pruned block %d: ask a node that keeps its history", chain, number)
	case errors.Is(err, engine.ErrNotFound):
		return nil, fmt.Errorf("%w: block %d of chain %d is not sealed yet", ErrUnsettled, number, chain)
	case err != nil:
		return nil, r.unreadable(chain, err)
	}
	for len(rest) > 0 {
		n := 1
		if len(rest) >= 3 && rest[0].Method == "open" && rest[2].Method == "close" {
			n = 3
		}
		runs, rest = append(runs, rest[:n]), rest[n:]
	}
	return runs, nil
}

func readBlock(ctx context.Context, c Blocks, chain, number uint64) ([]part, error) {
	block, err := c.Block(ctx, number)
	if err != nil {
		return nil, err
	}
	payload, err := c.Payload(ctx, block.Hash)
	if err != nil {
		return nil, err
	}
	receipts, err := c.Receipts(ctx, block.Hash)
	if err != nil {
		return nil, err
	}
	txs := payload.ExecutionPayload.Transactions
	if len(receipts) != len(txs) {
		return nil, fmt.Errorf("block %d has %d receipts for %d transactions", number, len(receipts), len(txs))
	}
	parts := make([]part, len(txs))
	for i, raw := range txs {
		p := part{chain: chain, block: block, tx: new(types.Transaction), receipt: receipts[i]}
		if err := p.tx.UnmarshalBinary(raw); err != nil {
			return nil, fmt.Errorf("transaction %d of block %d: %w", i, number, err)
		}
		if len(p.receipt.Logs) > 0 { // it has succeeded, and the router is deployed
			p.Carried = synccall.ReadCarrier(p.tx)
		}
		parts[i] = p
	}
	return parts, nil
}

// unreadable keeps a client's error, which may name its address, from the public.
func (r *Reader) unreadable(chain uint64, err error) error {
	r.log.Debug("A chain cannot be read for a call tree", "chain", chain, "err", err)
	return fmt.Errorf("the client of chain %d does not answer: try again", chain)
}
