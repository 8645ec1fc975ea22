package builder

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Public finds public transactions of a chain by their hashes. engine.Engine implements it.
type Public interface {
	Find(ctx context.Context, hashes []common.Hash) ([]engine.Found, error)
}

// followed is a transaction that waiting bundles follow.
type followed struct {
	chain sequence.ChainID
	hash  common.Hash
}

// follows returns what a bundle follows, false if it names nothing.
func follows(b *sequence.Bundle) (followed, bool) {
	hash := b.Terms.Followed()
	return followed{b.Items[0].Chain, hash}, hash != (common.Hash{})
}

const (
	// maxSought is how many transactions a chain is asked for at a time.
	maxSought = 256
	// seekAgain is after how long a transaction is sought again that was not there.
	seekAgain = 50 * time.Millisecond
)

// seek asks the chains for what the bundles follow, unless the blocks have it. A chain that does not answer has nothing to
// follow.
func (r *run) seek(ctx context.Context, pending []*bundlepool.Entry) {
	now := r.Clock.Now()
	sought := map[sequence.ChainID][]common.Hash{}
	for _, e := range pending {
		f, ok := follows(e.Bundle)
		if !ok || r.tried[e.Hash] || r.blocks[f.chain] == nil || r.blocks[f.chain].Public == nil || len(sought[f.chain]) == maxSought {
			continue
		}
		if at, asked := r.sought[f]; r.found[f].Raw == nil && (!asked || now.Sub(at) >= seekAgain) && !r.has(f) {
			r.sought[f] = now
			sought[f.chain] = append(sought[f.chain], f.hash)
		}
	}
	for id, hashes := range sought {
		found, err := r.blocks[id].Public.Find(ctx, hashes)
		if err != nil {
			r.Log.Warn("Transactions that bundles follow cannot be read", "chain", id, "slot", r.Slot, "err", err)
			continue
		}
		for i, tx := range found {
			r.found[followed{id, hashes[i]}] = tx
		}
	}
}

// has says whether the chain's block has the transaction already.
func (r *run) has(f followed) bool {
	if r.contents == nil {
		if r.contents = new(sequence.Contents); r.Contents != nil {
			r.contents = r.Contents()
		}
	}
	r.contents.Run(r.order.Steps[r.counted:]...)
	r.counted = len(r.order.Steps)
	return r.contents.Has(f.chain, f.hash)
}

// waits says whether a bundle has nothing to follow yet.
func (r *run) waits(b *sequence.Bundle) bool {
	f, ok := follows(b)
	return ok && !r.has(f) && (r.found[f].Raw == nil || r.keptBack(f))
}

// keptBack says whether the transaction may not be taken from the pool now.
func (r *run) keptBack(f followed) bool {
	if slices.Contains(r.Skip, f.hash) || slices.Contains(r.Bundles.Reserved(f.chain, r.Slot), f.hash) || mark.In(r.found[f].Raw) {
		return true
	}
	tx := new(types.Transaction)
	return r.Failsafe() && (tx.UnmarshalBinary(r.found[f].Raw) != nil || sequence.Executes(tx))
}

// leading returns the transaction that has to run before a bundle, nil if there is none.
func (r *run) leading(b *sequence.Bundle) *engine.Found {
	if f, ok := follows(b); ok && !r.has(f) {
		tx := r.found[f]
		return &tx
	}
	return nil
}

// lead runs the transaction that the bundle follows, if its block does not have it yet.
func (a *attempt) lead(ctx context.Context, b *sequence.Bundle) error {
	if a.Leading == nil {
		return nil
	}
	id, hash := b.Items[0].Chain, b.Terms.Followed()
	if at := a.Leading.Block; at > 0 && at < a.Blocks[id].Session.Header().Number {
		return &failure{Failure: bundlepool.Failure{Item: -1, Chain: id, TxHash: hash, Reason: fmt.Sprintf("it came too late: transaction %s, which it follows, is in block %d", hash, at)}}
	}
	return a.transaction(ctx, leading, &sequence.BundleItem{Chain: id, Transaction: a.Leading.Raw, MayRevert: true}, a.Leading.Raw)
}

// leading is the index of the transaction that a bundle follows, which is no item of it.
const leading = -1
