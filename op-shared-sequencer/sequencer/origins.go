package sequencer

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// originsMemory is for how many seconds two chains count as apart without a slot in common. One may have left the set.
const originsMemory = 60

// originWatch reports chains whose blocks of one slot have different L1 origins. Calls must not overlap.
type originWatch struct {
	troubles *trouble.Book
	apart    map[[2]sequence.ChainID]sequence.Slot // pairs, with the last slot that they had in common
}

// sealed reports a pair from its second such slot on: a single one is common while a chain catches up.
func (w *originWatch) sealed(r *slots.Report) {
	for i, x := range r.Blocks {
		for _, y := range r.Blocks[i+1:] {
			pair := [2]sequence.ChainID{x.Chain, y.Chain}
			if x.Ref.L1Origin == y.Ref.L1Origin {
				w.end(pair)
				continue
			}
			behind, ahead := x.Chain, y.Chain
			if x.Ref.L1Origin.Number > y.Ref.L1Origin.Number {
				behind, ahead = ahead, behind
			}
			if _, again := w.apart[pair]; again {
				w.report(pair, fmt.Sprintf("chain %s has an older L1 origin than chain %s, so bundles over both wait, and so may new deposits of chain %s: "+
					"they resume when chain %s has caught up. If that does not happen, check its view of L1", behind, ahead, ahead, behind))
			}
			w.apart[pair] = r.Slot
		}
	}
	for pair, last := range w.apart {
		if last+originsMemory < r.Slot {
			w.end(pair)
		}
	}
}

func (w *originWatch) end(pair [2]sequence.ChainID) {
	if _, ok := w.apart[pair]; ok {
		delete(w.apart, pair)
		w.report(pair, "")
	}
}

func (w *originWatch) report(pair [2]sequence.ChainID, text string) {
	w.troubles.Report(trouble.Origins, fmt.Sprintf("%s,%s", pair[0], pair[1]), text)
}
