package slots

import (
	"slices"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
)

// smallGap is the most L1 blocks that chains wait for one that would reach their origin anyway.
const smallGap = 2

// holdOrigins keeps chains on their L1 origins while another one has yet to reach them. An origin advances by at most one L1 block
// in each L2 block. So unless L1 is much slower than L2, a chain that is behind gains only if the others wait.
//
// The rules let a chain keep its origin up to the sequencer drift, so voters need not know why it does.
func (sl *Slot) holdOrigins(ready []chains.Position) {
	held := map[*block]eth.L1BlockRef{}
	for _, b := range sl.blocks {
		if own, ok := b.OwnOrigin(); ok && b.origin.Number > sl.originLimit(ready, own, b.origin) {
			held[b] = own
		}
	}
	for b, own := range held { // afterwards, so that the order of the chains does not matter
		b.origin = own
	}
}

// originLimit is the newest origin for a block that could advance from own to next.
func (sl *Slot) originLimit(ready []chains.Position, own, next eth.L1BlockRef) uint64 {
	// An owner can post blocks whose origin is as old as the sequencer drift. That must not cost the others their deposits.
	catchesUpAlone := func(other *chains.Position) bool {
		fasterThanL1 := own.Time+2*other.Rollup.BlockTime <= next.Time
		return fasterThanL1 && other.Driver.GainsOnL1() && other.Head.L1Origin.Number+smallGap < own.Number
	}
	limit := next.Number
	for _, other := range sl.blocks {
		if !catchesUpAlone(&other.Position) {
			limit = min(limit, other.origin.Number)
		}
	}
	for _, other := range ready {
		if sl.Has(other.ID) || other.Next() < sl.Time { // one whose blocks are late must not delay the others' deposits
			continue
		}
		if catchesUpAlone(&other) {
			continue
		}
		reach := other.Head.L1Origin.Number
		if !sl.joins(&other) { // otherwise they advance together then
			reach++
		}
		limit = min(limit, reach)
	}
	return limit
}

// joins says whether all chains of the slot have a later block in the slot of another chain's next one.
func (sl *Slot) joins(other *chains.Position) bool {
	wait := uint64(other.Next() - sl.Time)
	return wait > 0 && !slices.ContainsFunc(sl.blocks, func(b *block) bool { return wait%b.Rollup.BlockTime != 0 })
}
