package slots

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// CatchesUp says whether a slot is of chains that are behind: another chain has passed it.
//
// Deprecated: a Lineup decides which chains a slot may omit.
func CatchesUp(slot sequence.Slot, ready []chains.Position) bool {
	return slices.ContainsFunc(ready, func(p chains.Position) bool { return p.Head.Time >= uint64(slot) })
}

func (e *Env) lineup() Lineup {
	if l, ok := e.Attendance.(Lineup); ok {
		return l
	}
	return probation{e.Attendance, e.LacksQuorum}
}

// probation is the Lineup of programs that bring an Attendance of their own.
type probation struct {
	Attendance
	lacksQuorum func(sequence.ChainID) bool
}

func (p probation) Omitted(slot sequence.Slot, group []sequence.ChainID) (sequence.ChainID, bool) {
	ready := p.Ready()
	joint := func(id sequence.ChainID) bool { return !p.Chain(id).Apart.Load() }
	for _, m := range ready {
		excused := !joint(m.ID) || p.Bare(m.ID) || p.GraceOver(m.Chain) || p.lacksQuorum != nil && p.lacksQuorum(m.ID)
		if m.Next() == slot && !slices.Contains(group, m.ID) && !excused {
			return m.ID, !CatchesUp(slot, ready) && slices.ContainsFunc(group, joint)
		}
	}
	return 0, false
}

func (probation) Together([]sequence.ChainID) bool { return true }

//nolint:staticcheck // those programs read it
func (p probation) Bare(id sequence.ChainID) bool { return p.Chain(id).OnProbation() }

//nolint:staticcheck // those programs read it
func (p probation) Failed(id sequence.ChainID, certain bool) {
	if p.Chain(id).Failed(); certain {
		p.Chain(id).Isolate()
	}
}
