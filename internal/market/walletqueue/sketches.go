package walletqueue

import "time"

// MaxSketchGas is the gas that following a sketch may reach on any chain. The search after a failed one has its whole time, so
// this bounds how much later the queue ends.
const MaxSketchGas = MaxLateSearch / 2

const (
	// Failed sketches are repaid with one of sketchShare parts of each turn. From a debt of maxMisled, none is followed until
	// all is repaid.
	sketchShare = 16
	maxMisled   = 100 * time.Millisecond
	// unsupportedDebt lasts a minute of turns. An engine that takes no sketches may be upgraded.
	unsupportedDebt = time.Minute / sketchShare
)

// Sketches is the account of the time that failed sketches have taken. That time is the leader's: anybody may have made a sketch.
// The zero value is ready.
type Sketches struct {
	debt    time.Duration
	resting bool
}

// Follows says whether the leader tries sketches now.
func (s *Sketches) Follows() bool { return !s.resting }

// Held takes the time of a sketch that has spared a search. That would have taken over half as long again.
func (s *Sketches) Held(took time.Duration) { s.repay(took / 2) }

// Failed takes the time of a sketch that was of no use.
func (s *Sketches) Failed(took time.Duration) {
	s.debt += took
	s.resting = s.resting || s.debt >= maxMisled
}

// Unsupported notes that an engine is too old for sketches.
func (s *Sketches) Unsupported() { s.Failed(unsupportedDebt) }

func (s *Sketches) repay(gained time.Duration) {
	s.debt = max(0, s.debt-gained)
	s.resting = s.resting && s.debt > 0
}
