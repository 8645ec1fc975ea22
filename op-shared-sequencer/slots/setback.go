package slots

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Setback says that a subblock has come to nothing. Env.Setback decides what this operator then does differently as a leader.
type Setback struct {
	Cause    SetbackCause
	Env      *Env // that the subblock was made with
	Subblock *sequence.Subblock
	Rules    Rules
	Size     budget.Size    // with Lost
	External *executor.Slot // with Lost, if it executes messages of external chains
	// Contested says that the others may refuse whatever this operator adds at this height.
	Contested bool
}

// SetbackCause is one of the constants below.
type SetbackCause int

const (
	Lost         SetbackCause = iota // an own subblock was proposed, and not agreed on
	Dropped                          // Deprecated: it is not reported, as a leader holds nothing back after it.
	Overran                          // the turn ended before the subblock was done
	Inadmissible                     // the others would refuse it, or have done so too often
	Refused                          // this operator has refused another's
)

func (sl *Slot) setback(s Setback) {
	s.Env, s.Rules = sl.env, sl.rules
	if sl.env.Setback != nil {
		sl.env.Setback(s)
	}
}
