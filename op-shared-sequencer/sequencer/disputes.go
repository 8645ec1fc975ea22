package sequencer

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Operators can disagree on a chain that is ready at each of them: one has it in recover mode, another has a different
// rollup config. Votes do not say why they refuse, so a leader finds that chain by elimination. When a height has
// outlasted the grace time, it puts the chains of its proposal on probation and proposes them one at a time. Those
// that the set agrees on build together again (apart.go); the others are retried with a back-off.
//
// Only a leader's own proposals count. Otherwise a dishonest leader could put any chain on probation.

// disputed says whether an own subblock that is not agreed on counts against the chains that it opens.
func (a *attendance) disputed(sub *sequence.Subblock) bool {
	if sub.Index > 0 || len(a.chains) == 1 {
		return false
	}
	return a.stalled() || slots.CatchesUp(sub.Slot, a.Ready()) || a.byID[sub.Openings[0].Chain].OnProbation()
}

// isolate has the chains of an own subblock proposed one at a time from now on.
func (a *attendance) isolate(sub *sequence.Subblock) {
	for i := range sub.Openings {
		a.byID[sub.Openings[i].Chain].Isolate()
	}
	if len(sub.Openings) > 1 {
		return
	}
	ready := a.Ready()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refused[sub.Openings[0].Chain] = true
	if !slices.ContainsFunc(ready, func(p chains.Position) bool { return !a.refused[p.ID] }) {
		clear(a.refused) // no single chain is the cause
	}
}

// wasRefused says whether this operator has proposed a chain alone at the present height, in vain.
func (a *attendance) wasRefused(id sequence.ChainID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refused[id]
}

// decided ends the disputes of a height, at which the set has agreed on a subblock.
func (a *attendance) decided(sub *sequence.Subblock) {
	a.regroup(sub)
	a.mu.Lock()
	refused := a.refused
	a.refused = map[sequence.ChainID]bool{}
	a.mu.Unlock()
	for _, c := range a.chains {
		if refused[c.ID] && !goesOn(sub, c.ID) {
			a.log.Warn("Operators do not agree on a chain, the others go on: compare its settings and recover mode at all operators",
				"chain", c.ID, "retry", c.Postpone())
		}
	}
}

func goesOn(sub *sequence.Subblock, id sequence.ChainID) bool { return sub.Result(id).Chain == id }
