package slots

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
)

// holdOrigins keeps chains on their L1 origins while another one has yet to reach them. An origin advances by at most one L1 block
// in each L2 block. So unless L1 is much slower than L2, a chain that is behind gains only if the others wait.
//
// The rules let a chain keep its origin up to the sequencer drift, so voters need not know why it does.
func (sl *Slot) holdOrigins(ready []chains.Position) {
	limit := sl.oldestOrigin().Number
	for _, other := range ready {
		if sl.Has(other.ID) || other.Next() < sl.Time { // one whose blocks are late must not delay the others' deposits
			continue
		}
		reach := other.Head.L1Origin.Number
		if !sl.joins(&other) { // otherwise they advance together then
			reach++
		}
		limit = min(limit, reach)
	}
	for _, b := range sl.blocks {
		if own, ok := b.OwnOrigin(); ok && b.origin.Number > limit {
			b.origin = own
		}
	}
}

// joins says whether all chains of the slot have a later block in the slot of another chain's next one.
func (sl *Slot) joins(other *chains.Position) bool {
	wait := uint64(other.Next() - sl.Time)
	return wait > 0 && !slices.ContainsFunc(sl.blocks, func(b *block) bool { return wait%b.Rollup.BlockTime != 0 })
}
