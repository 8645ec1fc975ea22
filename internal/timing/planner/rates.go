package planner

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Work is the gas of some plain transactions, and how long their fills took.
type Work struct {
	Gas  uint64
	Took time.Duration
}

func (w Work) gasPerSecond() float64 { return float64(w.Gas) / w.Took.Seconds() }

// Works has that of each chain.
type Works map[sequence.ChainID]Work

// Add adds to a chain's work.
func (ws Works) Add(chain sequence.ChainID, w Work) {
	ws[chain] = Work{Gas: ws[chain].Gas + w.Gas, Took: ws[chain].Took + w.Took}
}

// rates has the average work of each chain whose last block was busy.
type rates map[sequence.ChainID]Work

func (r rates) observe(slot Works, weight float64) {
	for chain, w := range slot {
		if w.Took < Noticeable || w.Gas == 0 { // without gas, it has only waited for its mempool
			delete(r, chain)
			continue
		}
		r[chain] = Work{Gas: blend(r[chain].Gas, w.Gas, weight), Took: blend(r[chain].Took, w.Took, weight)}
	}
}

// usualTime is how long the fills would have taken at the average rates, false if none of the chains has one.
func (r rates) usualTime(slot Works) (longest time.Duration, known bool) {
	for chain, w := range slot {
		if average, ok := r[chain]; ok {
			longest = max(longest, time.Duration(float64(w.Gas)/average.gasPerSecond()*float64(time.Second)))
			known = true
		}
	}
	return longest, known
}
