package builder

import (
	"context"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// targets are the transactions that waiting bundles follow.
type targets struct {
	*draft
	sought   map[followed]time.Time // when the chains were asked
	found    map[followed]engine.Found
	contents *sequence.Contents // of the blocks
	counted  int                // steps of the order in contents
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
func (t *targets) seek(ctx context.Context, pending []*bundlepool.Entry, tried map[common.Hash]bool) {
	now := t.Clock.Now()
	sought := map[sequence.ChainID][]common.Hash{}
	for _, e := range pending {
		f, ok := follows(e.Bundle)
		if !ok || tried[e.Hash] {
			continue
		}
		hasMempool := t.blocks[f.chain] != nil && t.blocks[f.chain].Public != nil
		if !hasMempool || len(sought[f.chain]) == maxSought {
			continue
		}
		at, asked := t.sought[f]
		askedRecently := asked && now.Sub(at) < seekAgain
		if t.found[f].Raw == nil && !askedRecently && !t.has(f) {
			t.sought[f] = now
			sought[f.chain] = append(sought[f.chain], f.hash)
		}
	}
	for id, hashes := range sought {
		found, err := t.blocks[id].Public.Find(ctx, hashes)
		if err != nil {
			t.Log.Warn("Transactions that bundles follow cannot be read", "chain", id, "slot", t.Slot, "err", err)
			continue
		}
		for i, tx := range found {
			t.found[followed{id, hashes[i]}] = tx
		}
	}
}

// has says whether the chain's block has the transaction already.
func (t *targets) has(f followed) bool {
	if t.contents == nil {
		t.contents = new(sequence.Contents)
		if t.Contents != nil {
			t.contents = t.Contents()
		}
	}
	t.contents.Run(t.order.Steps[t.counted:]...)
	t.counted = len(t.order.Steps)
	return t.contents.Has(f.chain, f.hash)
}

// waits says whether a bundle has nothing to follow yet.
func (t *targets) waits(b *sequence.Bundle) bool {
	f, ok := follows(b)
	return ok && !t.has(f) && (t.found[f].Raw == nil || t.keptBack(f))
}

// keptBack says whether the transaction may not be taken from the pool now.
func (t *targets) keptBack(f followed) bool {
	reserved := slices.Contains(t.pool.Reserved(f.chain, t.Slot), f.hash) || t.pool.Withholds(f.chain, f.hash)
	if slices.Contains(t.Skip, f.hash) || reserved || mark.In(t.found[f].Raw) {
		return true
	}
	tx := new(types.Transaction)
	return t.Failsafe() && (tx.UnmarshalBinary(t.found[f].Raw) != nil || sequence.Executes(tx))
}

// leading returns the transaction that has to run before a bundle, nil if there is none.
func (t *targets) leading(b *sequence.Bundle) *engine.Found {
	if f, ok := follows(b); ok && !t.has(f) {
		return new(t.found[f])
	}
	return nil
}
