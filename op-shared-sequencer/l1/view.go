package l1

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// View is L1 as the driver of one chain shows it. It remembers the blocks that it has heard of, which were
// canonical then.
type View struct {
	Watch     *Watch
	Tip       Tip
	blocks    sequencing.L1Blocks
	blockTime uint64 // the chain's
	heard     *lru.Cache[uint64, eth.L1BlockRef]
}

// rememberedBlocks is how many heights of L1 are remembered: blocks of the chain may have the
// newest of them as their origins.
const rememberedBlocks = 1024

// NewView makes a view of the given blocks, for a chain with the given block time.
func NewView(w *Watch, blocks sequencing.L1Blocks, blockTime uint64) *View {
	return &View{Watch: w, blocks: blocks, blockTime: blockTime, heard: newCache[uint64, eth.L1BlockRef](rememberedBlocks)}
}

func newCache[K comparable, V any](size int) *lru.Cache[K, V] {
	c, err := lru.New[K, V](size)
	if err != nil { // only for a size below 1
		panic(err)
	}
	return c
}

// Blocks are L1's blocks, without a bound on how long a call takes.
func (v *View) Blocks() sequencing.L1Blocks { return v.blocks }

// At is L1's block at a height.
func (v *View) At(ctx context.Context, number uint64) (eth.L1BlockRef, error) {
	ref, err := Ask(ctx, v.Watch, v.blockTime, func(ctx context.Context) (eth.L1BlockRef, error) {
		return v.blocks.L1BlockRefByNumber(ctx, number)
	})
	if err == nil {
		v.Remember(ref)
	}
	return ref, err
}

// AtHeightOf is L1's block at the height of the given one. If L1 does not answer, it is the given one, provided
// that it was there when L1 was last heard of. Without its confirmations, only the given block is an answer: another
// one may be an orphan that this operator's node of L1 has yet to drop.
func (v *View) AtHeightOf(ctx context.Context, id eth.BlockID) (eth.L1BlockRef, error) {
	ref, err := v.At(ctx, id.Number)
	// Without asking L1, a driver answers "not found" for blocks with too few confirmations. Another operator may have
	// heard of a newer head, and origins that were taken before the first head can be among them too.
	if errors.Is(err, ethereum.NotFound) && v.Tip.Confirmations > 0 {
		if newest, err := v.atTip(ctx, id.Number); err == nil && newest.Hash == id.Hash {
			v.Remember(newest)
			return newest, nil
		}
	}
	if errors.Is(err, ErrSilent) || errors.Is(err, ethereum.NotFound) && v.Watch.silent.Load() {
		if known, ok := v.Known(id); ok {
			return known, nil
		}
	}
	return ref, err
}

// Known is a block that was in L1 when it was last heard of.
func (v *View) Known(id eth.BlockID) (eth.L1BlockRef, bool) {
	ref, ok := v.heard.Get(id.Number)
	return ref, ok && ref.Hash == id.Hash
}

// Remember notes a block that L1 has.
func (v *View) Remember(ref eth.L1BlockRef) { v.heard.Add(ref.Number, ref) }

// Forget drops what was heard: resets of the driver come from reorgs too.
func (v *View) Forget() { v.heard.Purge() }
